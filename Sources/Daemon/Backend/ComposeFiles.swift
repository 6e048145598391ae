// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import Model
internal import Synchronization

/// Has files of people read, a few at a time: a small one can be made to take long.
final class ComposeDesk: Sendable {
    private static let readsMax = 2

    private let read: ComposeReader
    private let underWay = Mutex(0)

    init(_ read: @escaping ComposeReader) { self.read = read }

    /// - Throws: `busy`.
    func check(_ request: ComposeCheckRequest, volumes: Set<String>) async throws -> ComposeCheckView {
        try await reading { [read] in read(request, volumes) }
    }

    /// - Throws: `busy`.
    func reading<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async throws -> Value {
        let isFree = underWay.withLock { count in
            guard count < Self.readsMax else { return false }
            count += 1
            return true
        }
        guard isFree else {
            throw Problem(.busy, "\(Self.readsMax) files are being read on this node", hint: "try again")
        }
        // Counted until its end, also when whoever asked has gone.
        return await Thread.value { [self] in
            defer { underWay.withLock { $0 -= 1 } }
            return work()
        }
    }
}

extension NodeBackend {
    /// What a Compose file would become; changes nothing.
    /// - Throws: `busy`.
    package func checkCompose(_ request: ComposeCheckRequest, namespace: String) async throws -> ComposeCheckView {
        let volumes = Set(try await volumes(namespace: namespace).items.map(\.name))
        return try await composeDesk.check(request, volumes: volumes)
    }

    package func checkModel(_ request: ServedModelCheckRequest) async throws -> ServedModelReport {
        try await composeDesk.reading { [readModel] in readModel(request) }
    }
}
