// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Testing

@testable import ProjectDeploys

@Suite struct BuildLogTests {
    @Test func `a secret stays hidden when it arrives in pieces`() {
        let log = BuildLog(id: "a", hiding: [Secret("open sesame\r\nsecond line\n")])
        log.append("one\nopen se")
        let first = log.view(after: 0, of: nil)
        expectEqual(first.text, "one\n")
        log.append("same\nsecond line")
        log.end(.failed)
        expectEqual(log.view(after: first.end, of: "a").text, "<redacted>\n<redacted>")
        #expect(log.view(after: first.end, of: "older").text.hasPrefix("one\n"))
    }

    @Test func `a long log keeps its end, and any position is accepted`() {
        let log = BuildLog(id: "a", hiding: [])
        for _ in 0..<1_000 { log.append(String(repeating: "x", count: 999) + "\n") }
        expectEqual(log.view(after: .min, of: "a").text.utf8.count, BuildLog.bytesMax)
        #expect(log.view(after: .max, of: "a").text.isEmpty)
        expectEqual(log.view(after: 0, of: "a").end, 1_000_000)
    }

    @Test func `overlapping, adjacent and long secrets are hidden completely`() {
        let long: String = (0..<50).map { "k\($0)" }.joined()
        let secrets: [Secret] = ["abcd", "abcdef", "efgh", "xyz", long].map { Secret($0) }
        let text: String = "abcdefgh abcde abcdabcd xyz \(long) abc"
        let expected: String = "<redacted> <redacted>e <redacted> xyz <redacted> abc"
        expectEqual(lastLines(1, of: Array(text.utf8), hiding: secrets), [expected])
    }

    @Test func `with too many secrets, the whole log is hidden`() {
        let secrets: [Secret] = (0...100_000).map { Secret("password-\($0)") }
        let log: [UInt8] = Array("use password-99999 now".utf8)
        expectEqual(lastLines(1, of: log, hiding: Array(secrets.dropLast())), ["use <redacted> now"])
        expectEqual(lastLines(1, of: log, hiding: secrets), ["<redacted>"])
    }

    @Test func `a secret with too many lines hides the whole log`() {
        let log = BuildLog(id: "a", hiding: [Secret((0...100_000).map { "line \($0)\n" }.joined())])
        log.append("step one\n")
        expectEqual(log.view(after: 0, of: nil).text, "<redacted>\n")
    }
}
