// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Testing

/// What a command says of how much waits.
@Suite struct QueueAnswerTests {
    private static func reading(_ output: SessionOutput...) -> QueueAnswer.Reading? {
        var answer = QueueAnswer(["/bin/sh", "-c", "redis-cli llen jobs"], in: "shop/redis")
        for next in output { if let reading = answer.add(next) { return reading } }
        return nil
    }

    private static func fault(_ output: SessionOutput...) -> Reason? {
        var answer = QueueAnswer(["count", "jobs"], in: "shop/redis")
        for next in output { if case .fault(let reason)? = answer.add(next) { return reason } }
        return nil
    }

    @Test(
        arguments: [
            ("57\n", 57), ("connected\n\n 3.5 \n\n", 3.5), ("0", 0), ("1e3\r\n", 1000),
        ] as [(String, Double)])
    func `the last line with something in it is the number`(text: String, number: Double) {
        let bytes = Array(text.utf8)
        let (first, rest) = (bytes.prefix(1), bytes.dropFirst(1))
        expectEqual(
            Self.reading(.output(Array(first)), .errorOutput([33]), .output(Array(rest)), .ended(code: 0)),
            .number(number))
    }

    @Test(arguments: ["", "\n \n", "many\n", "-1\n", "nan\n", "inf\n", "3 jobs\n", "5\nbye\n"])
    func `what is no number is a fault that names it`(text: String) {
        let reason = Self.fault(.output(Array(text.utf8)), .ended(code: 0))
        #expect(
            reason?.code == .exited && reason?.message.contains("`count…`") == true, "\(String(describing: reason))"
        )
        expectEqual(reason?.hint?.contains("hivemind shell shop/redis"), true)
    }

    @Test func `a command that fails is told with its last words, whatever it printed before`() {
        let reason = Self.fault(
            .output(Array("5\n".utf8)), .errorOutput(Array("x\nno such \u{1B}[1mqueue\n".utf8)), .ended(code: 3))
        expectEqual(
            reason?.message.hasSuffix("exited with code 3: no such [1mqueue"), true, "\(String(describing: reason))")
    }

    @Test func `who prints without an end is not listened to`() {
        let line = Array(repeating: UInt8(ascii: "1"), count: 40 << 10)
        expectEqual(Self.reading(.output(line)), nil)
        expectEqual(Self.fault(.output(line), .output(line))?.message.contains("more than 64 KiB"), true)
    }
}
