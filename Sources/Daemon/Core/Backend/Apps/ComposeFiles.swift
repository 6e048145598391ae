// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import HTTPAPI
internal import Model

/// Has files of people read, a few at a time: a small one can be made to take long.
final class ComposeDesk: Sendable {
    private let read: ComposeReader
    private let pool = CallerPool(of: "file checks", capacity: 4)

    init(_ read: @escaping ComposeReader) { self.read = read }

    /// - Throws: `busy`.
    func check(_ request: ComposeCheckRequest, volumes: Set<String>, for caller: Caller) async throws
        -> ComposeCheckView
    {
        try await reading(for: caller) { [read] in read(request, volumes) }
    }

    /// - Throws: `busy`.
    func reading<Value: Sendable>(for caller: Caller, _ work: @escaping @Sendable () -> Value) async throws -> Value {
        let slot = try await pool.take(for: caller, within: .seconds(1))
        // Counted until its end, also when whoever asked has gone.
        defer { slot.release() }
        return await Thread.value(work)
    }
}

extension NodeBackend {
    /// What a Compose file would become; changes nothing.
    /// - Throws: `busy`.
    package func checkCompose(_ request: ComposeCheckRequest, namespace: String, for caller: Caller) async throws
        -> ComposeCheckView
    {
        let volumes = Set(try await volumes(namespace: namespace).items.map(\.name))
        return try await composeDesk.check(request, volumes: volumes, for: caller)
    }

    package func checkModel(_ request: ServedModelCheckRequest, for caller: Caller) async throws -> ServedModelReport {
        try await composeDesk.reading(for: caller) { [readModel] in readModel(request) }
    }
}
