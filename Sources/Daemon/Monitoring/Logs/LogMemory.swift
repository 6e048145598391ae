// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store
internal import Synchronization

/// Counts the lines that one part of a log stream holds against its namespace's share of this node's memory.
final class LogMemory: Sendable {
    private static let bytesMax: Int = 48 << 20
    /// A stream that follows a quiet container does not end because of another stream.
    private static let smallBytes: Int = 2 << 10
    private static let totals: Mutex<[String: Int]> = Mutex([:])

    private let namespace: String
    private let held: Atomic<Int> = Atomic(0)

    /// Nil without a namespace.
    init?(of namespace: String?) {
        guard let namespace else { return nil }
        self.namespace = namespace
    }

    deinit { release() }

    /// The selection's namespace, if it has a quota or a tenant.
    static func share(of selection: LogSelection, in state: StateMachine) async throws -> String? {
        guard let namespace = selection.namespace else { return nil }
        return try await state.read { try $0.storageLimits(of: namespace) } == nil ? nil : namespace
    }

    /// - Throws: `busy`.
    func add(_ lines: [AppLogLine]) throws {
        var bytes = lines.count * MemoryLayout<AppLogLine>.stride
        for line in lines { bytes += line.text.utf8.count + (line.bytes?.utf8.count ?? 0) }
        let own = held.add(bytes, ordering: .relaxed).newValue
        guard changeTotal(by: bytes) > Self.bytesMax, own > Self.smallBytes else { return }
        throw Problem(
            .busy, "the log streams of namespace `\(namespace)` have reached their share of this node's memory",
            hint: "close unused streams, or select fewer tasks or lines")
    }

    func release() { _ = changeTotal(by: -held.exchange(0, ordering: .relaxed)) }

    private func changeTotal(by bytes: Int) -> Int {
        Self.totals.withLock { totals in
            let total = (totals[namespace] ?? 0) + bytes
            totals[namespace] = total == 0 ? nil : total
            return total
        }
    }
}
