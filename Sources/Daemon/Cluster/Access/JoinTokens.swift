// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Store

/// Tokens that let machines join.
package struct JoinTokens: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    static let tokenLifeMax = Duration.seconds(365 * 86_400)

    package func createJoinToken(_ request: JoinTokenRequest) async throws -> JoinTokenView {
        _ = try backend.duties()
        guard let pin = NodeRow.Pin(rawValue: request.role ?? "auto") else {
            throw Problem(.badRequest, "unknown role `\(request.role ?? "")`", hint: "use voter or observer").at("role")
        }
        var life = Duration.seconds(86_400)
        if let ttl = request.ttl {
            do { life = .milliseconds(try DurationText.milliseconds(ttl)) } catch {
                throw Problem(
                    .badRequest, "ttl `\(ttl)` \(error.why)", hint: "use a number and a unit, for example 24h"
                ).at("ttl")
            }
        }
        guard life >= .seconds(1), life <= Self.tokenLifeMax else {
            throw Problem(
                .badRequest, "the token lifetime must be between 1 second and 1 year",
                hint: "use a duration such as 24h"
            ).at("ttl")
        }
        if let uses = request.uses, uses < 1 {
            throw Problem(
                .badRequest, "`uses` must be at least 1", hint: "omit `uses` to allow any number of machines"
            ).at("uses")
        }
        let token = try await freshToken()
        let now = Clock.now()
        let row = JoinTokenRow(
            id: token.id, hash: Self.hash(of: token), role: pin, usesLeft: request.uses, createdAt: now,
            expiresAt: now + Int64(life / .milliseconds(1)))
        try await backend.write(.putJoinToken(row))
        return JoinTokenView(row, token: token.text)
    }

    /// - Parameter id: nil for the only one there is.
    package func rotateJoinToken(_ id: String?) async throws -> JoinTokenView {
        _ = try backend.duties()
        try await backend.catchUp()
        let now = Clock.now()
        let good = try await backend.state.read { try $0.joinTokens() }.filter { $0.expiresAt > now }
        if id == nil, good.count != 1 {
            throw Problem(
                .conflict, good.isEmpty ? "the cluster has no join token" : "the cluster has \(good.count) join tokens",
                hint: good.isEmpty
                    ? "create one: hivemind cluster token create"
                    : "specify the token to rotate: hivemind cluster token rotate \(good[0].id)")
        }
        let old = id ?? good[0].id
        let token = try await freshToken()
        try await backend.write(.rotateJoinToken(RotateJoinToken(id: old, newID: token.id, hash: Self.hash(of: token))))
        guard let row = try await backend.state.read({ try $0.joinToken(token.id) }) else {
            throw Problem(
                .conflict, "the new join token was revoked immediately after it was created",
                hint: "hivemind cluster token create")
        }
        backend.log.notice("join token rotated", metadata: ["token": "\(old)", "new_token": "\(token.id)"])
        return JoinTokenView(row, token: token.text)
    }

    private static func hash(of token: JoinToken) -> String { Hexadecimal.text(SHA256.hash(data: Data(token.secret))) }

    /// A new random token with the address of this node and of some others, in case this one is away.
    private func freshToken() async throws -> JoinToken {
        let (authorities, nodes) = try await backend.state.read { (try $0.authorities(), try $0.nodes()) }
        var own: [String] = []
        if let api = backend.membership.cluster?.api {
            // A machine on the same private network or VPN may not reach the public address.
            let hosts: [String] = (backend.membership.endpoint?.local ?? []).map(\.description).filter {
                $0 != api.host
            }
            own = ([api.host] + hosts.prefix(2)).map { "\(PeerAddress(host: $0, port: api.port))" }
        }
        let others = nodes.filter { !$0.apiAddress.isEmpty && $0.liveness != .down && $0.id != backend.identity.id }
            .sorted(on: \.member).map(\.apiAddress)
        guard let digest = authorities.first.flatMap({ Hexadecimal.bytes($0.id) }),
            let token = JoinToken(
                identity: randomBytes(JoinToken.identityBytes), secret: randomBytes(JoinToken.secretBytes),
                digest: digest, addresses: Array((own + others).prefix(JoinToken.addressesMax)))
        else {
            throw Problem(
                .noLeader, "the cluster has no certificate authority or address yet", hint: "try again in a moment")
        }
        return token
    }

    package func joinTokens() async throws -> ItemList<JoinTokenView> {
        let now = Clock.now()
        return try await backend.list { view in
            try view.joinTokens().filter { $0.expiresAt > now }.map { JoinTokenView($0, token: nil) }
        }
    }

    package func revokeJoinToken(_ id: String) async throws -> UInt64 {
        try await backend.catchUp()
        guard try await backend.state.read({ try $0.joinToken(id) }) != nil else {
            throw Problem(
                .notFound, "no join token `\(id)`", hint: "run `hivemind cluster token ls` to list the join tokens")
        }
        return try await backend.write(.removeJoinToken(JoinTokenChange(id: id))).index
    }
}

extension JoinTokenView {
    init(_ row: JoinTokenRow, token: String?) {
        self.init(
            id: row.id, token: token, role: row.role.rawValue, usesLeft: row.usesLeft, createdAt: row.createdAt,
            expiresAt: row.expiresAt)
    }
}
