// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Replication
import TestSupport
import Testing

@testable import ClusterAdmin
@testable import HTTPAPI

/// How current reads are, and what is said when nobody leads.
@Suite struct APIReadTests {
    @Test func `an object is read linearizably and a list locally unless the request says otherwise`() async throws {
        let rows: [(path: String, standard: ReadConsistency)] = [
            ("/v1/apps", .local), ("/v1/tasks", .local), ("/v1/services", .local), ("/v1/nodes", .local),
            ("/v1/volumes", .local), ("/v1/configs", .local), ("/v1/cluster", .local), ("/v1/status", .local),
            ("/v1/apps/web/logs", .local), ("/v1/apps/web", .linearizable), ("/v1/services/web", .linearizable),
            ("/v1/volumes/data", .linearizable), ("/v1/configs/a", .linearizable), ("/v1/tasks/t", .linearizable),
            ("/v1/nodes/n1", .linearizable), ("/v1/operations/op1", .linearizable),
        ]
        try await withServer { server async throws in
            for row in rows {
                let before = server.observed.barriers.count
                _ = try await server.request("GET", row.path)
                for consistency in ReadConsistency.allCases {
                    _ = try await server.request("GET", "\(row.path)?consistency=\(consistency.rawValue)")
                }
                expectEqual(
                    Array(server.observed.barriers[before...]), [row.standard] + ReadConsistency.allCases,
                    "\(row.path)")
            }
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `what is read locally says for how long no leader was known`() async throws {
        try await withServer(among: ["n1", "n2"]) { server, peers async throws in
            @Sendable func leaderless() async throws -> Int64? {
                try await server.request("GET", "/v1/apps").headers["hivemind-leaderless-milliseconds"].flatMap {
                    Int64($0)
                }
            }
            let first = try #require(try await leaderless())
            try await eventually("the time grows") { try await leaderless() ?? 0 > first }
            try await withSimulatedNode(peers.options("n2")) { _ in
                try await eventually("the header is gone") { try await leaderless() == nil }
                // A node that is still registering when the quorum goes would wait for its deadline before it stops.
                try await eventually("both nodes have registered") {
                    try await Nodes(server.node.backend).nodes().items.count == 2
                }
            }
        }
    }

    /// Reads the config `a`. The confirmation waits until the handler has run once, and then for `meanwhile`.
    /// - Parameter check: gets the answer and how often the handler ran.
    private func readConfig(
        meanwhile: @escaping @Sendable (SimulatedNode) async throws -> Void,
        check: @Sendable (RawConnection.Answer, Int) throws -> Void
    ) async throws {
        let reads = Noted(0)
        let counting = TestHandler(.get, "/v1/configs/a") { request, real in
            defer { reads.update { $0 += 1 } }
            return try await real(request)
        }
        try await withSimulatedNode { node in
            let wait: @Sendable () async throws -> Void = {
                try await eventually("the early read") { reads.value == 1 }
                // This runs inside the GET request, which may not write.
                try await Authority.duty("test").perform { try await meanwhile(node) }
            }
            try await node.withServer(handler: counting, beforeBarrier: wait) { server async throws in
                try check(try await server.request("GET", "/v1/configs/a"), reads.value)
            }
        }
    }

    @Test func `what was read before the confirmation counts when nothing had to be applied`() async throws {
        try await readConfig(
            meanwhile: { _ in }, check: { answer, reads in #expect(answer.status == 404 && reads == 1) })
    }

    @Test func `what was read before the confirmed entry was applied is read again`() async throws {
        try await readConfig { node in
            try await node.putConfig("a", "new")
        } check: { answer, reads in
            let config = try answer.json(ConfigView.self)
            expectEqual(config.data, "new")
            expectEqual(reads, 2)
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `without a leader objects are refused, local reads and the truth about the cluster are not`()
        async throws
    {
        try await withServer(among: ["n1", "n2"]) { server, peers async throws in
            try await withSimulatedNode(peers.options("n2")) { _ in
                try await server.node.waitUntilReady()
                try await server.node.deployWeb()
            }
            try await eventually("the leader is lost") { server.node.backend.leaderlessMilliseconds != nil }
            let refused = try await server.request("GET", "/v1/apps/web")
            expectEqual(refused.status, 503)
            expectEqual(refused.problem?.code, .noLeader)
            expectEqual(refused.problem?.hint?.isEmpty, false)
            for path in [
                "/v1/apps/web?consistency=local", "/v1/apps", "/v1/status", "/v1/cluster", "/v1/snapshots", "/health",
                "/metrics",
            ] {
                let answer = try await server.request("GET", path)
                expectEqual(answer.status, 200, "\(path)")
                if path.hasPrefix("/v1") { #expect(answer.headers["hivemind-index"] != nil, "\(path)") }
            }
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `leadership is handed to whom the request names or the furthest voter`() async throws {
        // n3 never starts.
        try await withServer(among: ["n1", "n2", "n3"]) { server, peers async throws in
            try await withSimulatedNode(peers.options("n2")) { second in
                let nodes = ["n1": server.node, "n2": second]
                /// The leader, once both nodes know it.
                func leader() async throws -> String {
                    try await eventually("a leader") { () -> String? in
                        guard nodes.values.allSatisfy({ $0.backend.leaderlessMilliseconds == nil }) else { return nil }
                        return nodes.first { $0.value.backend.core.consensus.status.isReady }?.key
                    }
                }
                func transfer(_ body: String?) async throws -> RawConnection.Answer {
                    try await server.request("POST", "/v1/cluster/transfer-leader", body: body)
                }
                try await eventually("both nodes have registered") {
                    try await Nodes(server.node.backend).nodes().items.count == 2
                }
                for body in [nil, "{}", #"{"to":"OTHER"}"#] {
                    let previous = try await leader(), other = previous == "n1" ? "n2" : "n1"
                    let term = server.node.backend.core.status.term
                    let view = try await transfer(body?.replacing("OTHER", with: other)).json(LeaderView.self)
                    #expect(view.leader == other && view.previous == previous && view.term > term, "\(view)")
                    try await eventually("\(other) leads") { try await leader() == other }
                }
                try await expectEqual(transfer(#"{"to":"n3"}"#).status, 504)
                try await expectEqual(transfer(#"{"to":"n9"}"#).status, 404)
                try await expectEqual(transfer(#"{"to":""}"#).status, 400)
                try await expectEqual(transfer(#"{"to":7}"#).status, 400)

                try await nodes[try await leader()]?.backend.core.changeMembership(.demote(3), isPatient: true)
                try await eventually("n3 does not vote") {
                    server.node.backend.core.status.consensus.configuration?.membership.isVoter(3) == false
                }
                let refusal = try await transfer(#"{"to":"n3"}"#)
                expectEqual(refusal.status, 409)
                expectEqual(refusal.problem?.detail.contains("is not a voter"), true)
            }
        }
    }

    @Test func `a snapshot is taken now and listed`() async throws {
        try await withServer { server async throws in
            let index = try await server.node.putConfig("last")
            let taken = try await server.request("POST", "/v1/snapshots")
            expectEqual(taken.status, 201)
            let snapshot = try taken.json(SnapshotView.self)
            expectEqual(snapshot.index, index)
            expectEqual(snapshot.sha256.count, 64)
            expectEqual(snapshot.kind, .manual)
            let list = try await server.request("GET", "/v1/snapshots")
            try expectEqual(list.json(ItemList<SnapshotView>.self).items, [snapshot])
        }
    }

    @Test func `absent values of status and cluster are null, not missing`() throws {
        let status = StatusView(
            node: "a", role: "voter", term: 1, appliedIndex: 1, leader: nil, version: "1",
            runtime: RuntimeInfo(kind: "simulated", version: "1", address: "", isReady: true), apps: 0, tasksRunning: 0,
            uptimeSeconds: 0, conditions: [])
        let member = MemberView(id: "n", name: "a", address: "", role: "voter", matchIndex: nil, lastContactMs: nil)
        let texts = try [
            String(decoding: JSON.encode(status), as: UTF8.self), String(decoding: JSON.encode(member), as: UTF8.self),
        ]
        for name in ["leader", "log", "fsync", "snapshot"] { #expect(texts[0].contains("\"\(name)\":null"), "\(name)") }
        for name in ["match_index", "last_contact_ms", "lag"] {
            #expect(texts[1].contains("\"\(name)\":null"), "\(name)")
        }
    }
}
