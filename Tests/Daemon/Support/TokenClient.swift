// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Store
import Testing

@testable import Backend
@testable import DaemonSupport
@testable import HTTPAPI
@testable import Routes

/// Sends requests with one token.
struct TokenClient: Sendable {
    let server: TestServer
    let token: String

    @discardableResult
    func send(_ method: String, _ target: String, _ body: String? = nil) async throws -> RawConnection.Answer {
        try await server.request(method, target, headers: ["Authorization": "Bearer \(token)"], body: body)
    }

    @discardableResult
    func send(_ method: String, _ target: String, json: some Encodable) async throws -> RawConnection.Answer {
        try await send(method, target, String(decoding: try JSON.encode(json), as: UTF8.self))
    }

    @discardableResult
    func deploy(_ service: ServiceSpec, query: String = "") async throws -> RawConnection.Answer {
        try await send("PUT", "/v1/apps/\(service.name)\(query)", json: PutAppRequest(services: [service]))
    }
}

extension TestServer {
    func client(
        _ name: String, _ role: APIRole = .operator, namespace: String? = nil, without: [APIRight] = []
    ) async throws -> TokenClient {
        let bytes = { (count: Int) in (0..<count).map { _ in UInt8.random(in: 0...255) } }
        let token = try #require(APIToken(identity: bytes(APIToken.identityBytes), secret: bytes(APIToken.secretBytes)))
        var row = APITokenRow(
            id: token.id, name: name, hash: Hexadecimal.text(Authentication.digest(of: token)), role: role,
            namespace: namespace, createdAt: Clock.now(), expiresAt: Clock.now() + 3_600_000)
        row.without = without.isEmpty ? nil : without
        try await node.write(.putAPIToken(row))
        return TokenClient(server: self, token: token.text)
    }
}

extension SimulatedNode {
    /// Oldest first.
    func audit() async throws -> [TimelineView] {
        try await backend.state.read { try $0.timelineViews(TimelineFilter(actsOnly: true, limit: 5_000)) }.sorted {
            $0.index < $1.index
        }
    }
}

/// Runs a node whose API asks for tokens.
func withTokenServer(_ body: @Sendable (TestServer) async throws -> Void) async throws {
    try await withServer(authentication: .browser(RateLimitedLogger(SimulatedNode.quiet)), body)
}
