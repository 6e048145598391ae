// SPDX-License-Identifier: Apache-2.0
public import Model

/// What a command says of how much waits for a service: the last line of its output is a number. Pure.
public struct QueueAnswer: Sendable {
    public enum Reading: Hashable, Sendable {
        case number(Double)
        case fault(Reason)
    }

    /// Who prints more is not listened to.
    static let bytesMax = 64 << 10
    private static let wordsMax = 200

    /// Hides the secrets of the task in the output that a fault quotes.
    package var filter: SecretFilter = SecretFilter()
    private let command: String
    private let place: String
    private let namespaceFlag: String
    private var output: [UInt8] = []
    private var errors: [UInt8] = []

    /// - Parameter place: the service whose container it runs in, as `shop/redis`.
    public init(_ command: [String], in place: String, namespace: String = ObjectKey.defaultNamespace) {
        self.command = Self.shown(command)
        self.place = place
        namespaceFlag = ObjectKey.flag(namespace: namespace)
    }

    /// Only the program, because the arguments may hold a password.
    static func shown(_ command: [String]) -> String {
        // A line for a shell is known by what stands in it.
        let words = command.count == 3 && command[1] == "-c" ? [command[2]] : command
        return String(HiddenValues.program(of: words.joined(separator: " ")).prefix(60))
    }

    /// - Returns: nil while more may follow.
    public mutating func add(_ next: SessionOutput) -> Reading? {
        switch next {
        case .output(let bytes):
            output += bytes
            return output.count > Self.bytesMax ? fault(.exited, "printed more than \(Self.bytesMax >> 10) KiB") : nil
        case .errorOutput(let bytes):
            errors = Array((errors + bytes).suffix(Self.bytesMax))
            return nil
        case .ended(code: 0): return number()
        case .ended(let code):
            let said = Self.lastLine(errors).map { ": \(quoted($0))" } ?? ""
            return fault(.exited, "exited with code \(code)\(said)")
        }
    }

    /// It said nothing in time, or not to its end.
    public func brokenOff(_ why: String) -> Reading { fault(.deadlineExceeded, why) }

    /// There is no container to run it in.
    public func absent(_ service: String) -> Reading {
        let reason = Reason(
            .waiting,
            "cannot run the autoscaling command `\(command)`: service `\(service)` has no ready container",
            hint: "run `hivemind ps\(namespaceFlag)` to list the running tasks")
        return .fault(reason)
    }

    private func number() -> Reading {
        guard let line = Self.lastLine(output) else { return fault(.exited, "printed nothing") }
        guard let number = Double(line), number.isFinite, number >= 0 else {
            return fault(.exited, "printed `\(quoted(line))` as its last line; expected a number of 0 or more")
        }
        return .number(number)
    }

    private func fault(_ code: Reason.Code, _ what: String) -> Reading {
        .fault(
            Reason(
                code, "the autoscaling command `\(command)` \(what)",
                hint: "the replica count is unchanged; test the command: hivemind shell \(place)\(namespaceFlag)"))
    }

    private func quoted(_ line: String) -> String {
        String(String.UnicodeScalarView(filter.hide(in: line).unicodeScalars.prefix(Self.wordsMax)))
    }

    /// The last one with something in it.
    private static func lastLine(_ bytes: [UInt8]) -> String? {
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        for line in lines.reversed() {
            let words = line.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            // It is shown on terminals.
            let clean = words.unicodeScalars.filter { $0.value >= 0x20 && $0.value != 0x7f }
            if !clean.isEmpty { return String(String.UnicodeScalarView(clean)) }
        }
        return nil
    }
}
