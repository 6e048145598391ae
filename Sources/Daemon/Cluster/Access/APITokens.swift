// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Replication
package import Store

/// Creates, lists and revokes API tokens.
package struct APITokens: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    static let apiTokenLife = Duration.seconds(90 * 86_400)
    static let apiTokenLifeMax = Duration.seconds(3_650 * 86_400)
    static let apiTokenNameBytesMax = 64

    package func createAPIToken(_ request: APITokenRequest) async throws -> APITokenView {
        let own: [String] = try await Nodes(backend).apiAddresses()
        guard !own.isEmpty else {
            throw Problem(
                .conflict, "cannot create an API token: this node does not serve the API over TCP",
                hint: backend.membership.cluster == nil
                    ? "run `hivemind cluster init` to create a cluster, or start the daemon with --listen ADDRESS"
                    : "use the local socket as root")
        }
        guard let role = APIRole(rawValue: request.role ?? APIRole.viewer.rawValue) else {
            throw Problem(
                .badRequest, "unknown role \(Validation.shown(request.role ?? ""))",
                hint: "use \(APIRole.allCases.map(\.rawValue).joined(separator: ", "))"
            ).at("role")
        }
        let name = request.name ?? ""
        guard name.utf8.count <= Self.apiTokenNameBytesMax,
            name.unicodeScalars.allSatisfy({ $0.value >= 32 && $0.value != 127 })
        else {
            throw Problem(
                .invalidName, "invalid token name \(Validation.shown(name))",
                hint: "use one line of text of at most \(Self.apiTokenNameBytesMax) bytes"
            ).at("name")
        }
        if let namespace = request.namespace {
            try Problem.at("namespace", Validation.name(namespace, kind: "namespace"))
            guard role != .admin else {
                throw Problem(
                    .badRequest, "an admin token cannot be limited to a namespace",
                    hint: "create an operator token for namespace `\(namespace)` instead"
                ).at("namespace")
            }
        }
        let without = try Problem.at("without", Self.rights(request.without ?? [], role))
        let life = try Problem.at("ttl", Self.apiTokenLife(request.ttl))
        let period: Int64? = try Problem.at("rotate", Self.rotationPeriod(request.rotate, life: life))
        let (authorities, nodes) = try await backend.state.read { (try $0.authorities(), try $0.nodes()) }
        let lone: String? = backend.membership.loneAuthority.map { Hexadecimal.text($0.digest) }
        guard let digest = lone ?? authorities.first?.id,
            let token = APIToken(
                identity: randomBytes(APIToken.identityBytes), secret: randomBytes(APIToken.secretBytes))
        else { throw Problem(.noLeader, "the cluster has no certificate authority yet", hint: "try again in a moment") }
        let now = Clock.now()
        var row = APITokenRow(
            id: token.id, name: name, hash: Hexadecimal.text(Authentication.digest(of: token)), role: role,
            namespace: request.namespace, createdAt: now, expiresAt: now + Int64(life / .milliseconds(1)))
        row.without = without
        try await backend.write(.putAPIToken(row))
        let rotation: TokenRotation? = period.map {
            TokenRotation(hash: row.hash, issuedAt: now, periodMilliseconds: $0)
        }
        // If this fails, the secret is never shown, so the token cannot be used without its rotation.
        if let rotation {
            try await backend.write(
                .records([try TokenRotation.records.put(row.id, rotation, over: nil)]))
        }
        backend.log.notice(
            "API token created",
            metadata: ["token": "\(row.id)", "role": "\(role.rawValue)", "expires": "\(row.expiresAt)"])
        var view = APITokenView(row, rotation)
        view.token = token.text
        view.authorityDigest = digest
        // This node first, then some that can stand in for it.
        let others = nodes.filter { !$0.apiAddress.isEmpty && $0.liveness != .down && $0.id != backend.identity.id }
            .sorted(on: \.member).map(\.apiAddress)
        view.addresses = Array((own + others).prefix(JoinToken.addressesMax))
        return view
    }

    /// Those a token is not to have, each once; nil for none.
    private static func rights(_ words: [String], _ role: APIRole) throws(Problem) -> [APIRight]? {
        for word in words where APIRight(rawValue: word) == nil {
            throw Problem(
                .badRequest, "unknown permission \(Validation.shown(word))",
                hint: "use \(APIRight.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        guard !words.isEmpty else { return nil }
        // It could make itself another token.
        guard role != .admin else {
            throw Problem(
                .badRequest, "cannot remove permissions from an admin token", hint: "create an operator token instead")
        }
        return APIRight.allCases.filter { words.contains($0.rawValue) }
    }

    private static func apiTokenLife(_ ttl: String?) throws(Problem) -> Duration {
        guard let ttl else { return apiTokenLife }
        let life: Duration
        do { life = .milliseconds(try DurationText.milliseconds(ttl)) } catch {
            throw Problem(
                .badRequest, "ttl \(Validation.shown(ttl)) \(error.why)",
                hint: "use a number and a unit, for example 30d")
        }
        guard life >= .seconds(1), life <= apiTokenLifeMax else {
            throw Problem(
                .badRequest, "the token lifetime must be between 1 second and 10 years",
                hint: "use a duration such as 30d")
        }
        return life
    }

    package func apiTokens() async throws -> ItemList<APITokenView> {
        try await backend.list { view in
            let rotations = try view.list(TokenRotation.records).byKey
            let tokens: [APITokenView] = try view.apiTokens().map { APITokenView($0, rotations[$0.id]?.value) }
            let sessions: [APITokenView] = try view.sessionTokens(now: Clock.now()).map { APITokenView($0) }
            return tokens + sessions
        }
    }

    package func revokeAPIToken(_ id: String) async throws -> UInt64 {
        try await backend.catchUp()
        guard let row: APITokenRow = try await backend.apiToken(id) else { throw Self.unknownToken(id) }
        let change: Change =
            row.session == nil
            ? .removeAPIToken(APITokenChange(id: id)) : .records([TokenSession.records.delete(id)])
        let index = try await backend.write(change).index
        backend.log.notice("API token revoked", metadata: ["token": "\(id)"])
        return index
    }
}

extension APITokenView {
    package init(_ row: APITokenRow) {
        self.init(
            id: row.id, name: row.name, role: row.role.rawValue, namespace: row.namespace, createdAt: row.createdAt,
            expiresAt: row.expiresAt)
        without = row.without
        session = row.session?.source
    }
}

func randomBytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8.random(in: 0...255) } }
