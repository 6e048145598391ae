// SPDX-License-Identifier: Apache-2.0
import Model
import Synchronization

import struct Store.APITokenRow
import struct Store.Act

@testable import Backend
@testable import HTTPAPI

/// Stands between the API server and a real node, and notes the read barriers that pass.
final class ObservedNode: APINode {
    private let backend: NodeBackend
    private let beforeBarrier: @Sendable () async throws -> Void
    private let noted = Mutex<[ReadConsistency]>([])

    var barriers: [ReadConsistency] { noted.withLock { $0 } }

    init(_ backend: NodeBackend, beforeBarrier: @escaping @Sendable () async throws -> Void) {
        self.backend = backend
        self.beforeBarrier = beforeBarrier
    }

    func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64 {
        noted.withLock { $0.append(consistency) }
        try await beforeBarrier()
        return try await backend.readBarrier(consistency)
    }

    func waitForFeatureLevel() async throws { try await backend.waitForFeatureLevel() }
    func record(_ act: Act) { backend.record(act) }
    func recordDurably(_ act: Act) async { await backend.recordDurably(act) }
    var appliedIndex: UInt64 { backend.appliedIndex }
    var leaderlessMilliseconds: Int64? { backend.leaderlessMilliseconds }
    var page: PageSessions { backend.page }
    func apiToken(_ id: String) async throws -> APITokenRow? { try await backend.apiToken(id) }
    func tokenRotation(_ id: String) async throws -> TokenRotation? { try await backend.tokenRotation(id) }
    func node(named names: [String]) async throws -> String? { try await backend.node(named: names) }
    func hasNode(named name: String) async throws -> Bool { try await backend.hasNode(named: name) }
}
