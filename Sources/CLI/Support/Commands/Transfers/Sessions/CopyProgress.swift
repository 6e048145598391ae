// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import Console
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// Says how far the work on a volume is, and keeps its last words: lines are numbers of bytes, but for a result at the end.
package final class CopyProgress: Sendable {
    private struct State {
        var progress: Progress
        var result: [UInt8] = []
    }

    private let state: Mutex<State>
    private let doing: String
    private let total: Int64?
    private let isQuiet: Bool

    /// - Parameters:
    ///   - doing: what the numbers are of: `copied`.
    ///   - total: that it may come to; nil when nobody knows.
    package init(_ output: Output, _ doing: String, total: Int64?) {
        state = Mutex(State(progress: Progress(terminal: output.terminal)))
        (self.doing, self.total, isQuiet) = (doing, total, output.format.isForPrograms)
    }

    package var take: @Sendable ([UInt8]) -> Void {
        { [self] bytes in
            for line in bytes.split(separator: UInt8(ascii: "\n")) {
                guard let count = Int64(String(utf8: line)) else {
                    state.withLock { $0.result = Array(line) }
                    continue
                }
                if !isQuiet { state.withLock { $0.progress.update([("copy", text(count))]) } }
            }
        }
    }

    private func text(_ count: Int64) -> String {
        guard let total, total > 0 else { return "\(doing): \(Format.bytes(count))" }
        // Holes and what is written meanwhile count too: it may come to more than there was.
        return "\(doing): \(min(99, count * 100 / total)) % of \(Format.bytes(total))"
    }

    /// After the end: takes the live line away.
    /// - Returns: the JSON of the result; empty without one.
    package func end() -> [UInt8] {
        state.withLock { state in
            state.progress.clear()
            return state.result
        }
    }

    package func result<Value: Decodable>(_ type: Value.Type, _ json: [UInt8]) throws -> Value {
        do { return try JSON.decode(type, from: Data(json)) } catch {
            throw CLIError(
                .general, "the transfer finished, but the daemon returned no valid result",
                hint: "check that all nodes run the same version")
        }
    }
}
