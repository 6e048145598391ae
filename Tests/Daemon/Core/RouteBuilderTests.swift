// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Testing

@testable import Backend
@testable import HTTPAPI

@Suite struct RouteBuilderTests {
    private struct Thing: Codable, Hashable {
        var version: UInt64 = 7
    }

    private static func endpoint<Reply>(_ method: EndpointDescription.Method, _ path: String) -> Endpoint<NoBody, Reply>
    {
        Endpoint(method, path, access: .write(.app), group: nil, summary: "A test")
    }

    private static let routes: [Route] = [
        .list(endpoint(.get, "/v1/things")) { _ in ItemList(items: [Thing()], index: 3) },
        .get(endpoint(.get, "/v1/things/{name}"), version: \Thing.version) { _ in Thing() },
        .put(endpoint(.put, "/v1/things/{name}")) { Written(value: Thing(), created: $0.name == "new", index: 4) },
        .delete(endpoint(.delete, "/v1/things/{name}")) { _ in 5 },
        .perform(endpoint(.post, "/v1/things"), status: .accepted) { _ in Thing() },
    ]

    @Test func `each builder has its own read consistency and support for dry runs`() {
        expectEqual(Self.routes.map(\.reads), [.local, .linearizable, nil, nil, nil])
        expectEqual(Self.routes.map(DryRun.isPossible), [false, false, true, true, false])
    }

    @Test func `a node's index includes the write that has just returned`() async throws {
        try await withSimulatedNode { node in
            var stale = 0
            for round in 0..<300 {
                let index = try await node.putConfig("counter", "\(round)")
                if node.backend.appliedIndex < index { stale += 1 }
            }
            expectEqual(stale, 0)
        }
    }

    @Test func `the builders add the status, the index and the tag`() async throws {
        let rows: [(method: String, path: String, status: Int, index: String?, tag: String?)] = [
            ("GET", "/v1/things", 200, "3", nil), ("GET", "/v1/things/a", 200, nil, "\"7\""),
            ("PUT", "/v1/things/new", 201, "4", nil), ("PUT", "/v1/things/a", 200, "4", nil),
            ("DELETE", "/v1/things/a", 204, "5", nil), ("POST", "/v1/things", 202, nil, nil),
        ]
        try await withSimulatedNode { node in
            try await node.withServer(routes: RouteTable(routes: Self.routes)) { server in
                for row in rows {
                    let answer = try await server.request(row.method, row.path)
                    let index = try #require(answer.headers["hivemind-index"])
                    expectEqual(answer.status, row.status, "\(row)")
                    expectEqual(answer.headers["etag"], row.tag, "\(row)")
                    // Without an index in the row, the reply has that of the node.
                    if let expected = row.index { expectEqual(index, expected, "\(row)") }
                }
            }
        }
    }
}
