// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Crypto
package import DaemonSupport
internal import FoundationEssentials
package import HTTPTypes
package import HummingbirdCore
internal import Logging
package import Model
package import NIOCore
internal import NIOSSL
internal import Replication
internal import Store

/// Finds out who asks, before anything else of a request is looked at.
package enum Authentication: Sendable {
    /// The kernel decided who may open the socket.
    case socket
    /// Over TLS: by a certificate of the cluster, or a token.
    case remote(RateLimitedLogger)
    /// Browsers of this machine: by a token, or a login to the page.
    case browser(RateLimitedLogger)
    /// Clients of `hivemind.DOMAIN`, over a socket that only the web proxy can open: by a token, or a shared login.
    case proxy(any SharedLoginReader, RateLimitedLogger)
    /// Containers of this node, over a socket that is mounted into them: by the token of their task.
    case container(any TaskAuthenticator, RateLimitedLogger)

    package static let header = "Bearer "

    /// - Throws: `unauthenticated`, saying whether the token is absent, malformed, unknown or expired.
    package func caller(_ headers: HTTPFields, _ node: any APINode, _ channel: any Channel) async throws -> Caller {
        switch self {
        case .socket: return .root
        case .remote:
            if let caller = try await Self.shown(headers, node) { return caller }
            if let caller = try await Self.caller(certificateOf: channel, node) { return caller }
            throw Problem(
                .unauthenticated, "the request has no token", hint: "send `Authorization: Bearer hm_…`; \(Self.advice)")
        case .browser:
            if let caller = try await Self.shown(headers, node) { return caller }
            throw Problem(.unauthenticated, "not logged in", hint: "open the web UI with: hivemind ui")
        case .proxy(let logins, _):
            var caller: Caller = try await Self.caller(behindProxy: headers, logins, node)
            caller.address = address(headers, channel)
            return caller
        case .container(let identities, _):
            return try await identities.caller(headers[.authorization], now: Clock.now(), isOpen: false)
        }
    }

    /// The client's IP address. The web proxy replaces what a client says about itself.
    func address(_ headers: HTTPFields, _ channel: any Channel) -> String? {
        isProxied ? headers[.realIP] : channel.remoteAddress?.ipAddress
    }

    var isProxied: Bool { if case .proxy = self { true } else { false } }

    private static func caller(behindProxy headers: HTTPFields, _ logins: any SharedLoginReader, _ node: any APINode)
        async throws -> Caller
    {
        if let text = headers[.authorization] { return try await caller(text, node) }
        guard let cookie = PageCookie.value(headers, named: PageCookie.sharedName) else {
            throw Problem(.unauthenticated, "not logged in", hint: "send a token, or open the web UI with: hivemind ui")
        }
        guard let proof = headers[.pageProof], !PageCookie.isForeign(headers) else { throw PageCookie.stranger }
        guard let known = try await logins.caller(cookie, proof: proof), let renewed = try await today(known, node)
        else { throw loginEnded }
        return renewed
    }

    private static let loginEnded: Problem = Problem(
        .unauthenticated, "the login has expired or was revoked", hint: "log in again: hivemind ui")

    /// By a token or a cookie; nil for neither.
    private static func shown(_ headers: HTTPFields, _ node: any APINode) async throws -> Caller? {
        if let text = headers[.authorization] { return try await caller(text, node) }
        guard let cookie = PageCookie.value(headers, named: node.page.cookieName) else { return nil }
        guard let proof = headers[.pageProof] else { throw PageCookie.stranger }
        if let known = node.page.caller(cookie, proof: proof, now: Clock.now()),
            let renewed = try await today(known, node)
        {
            return renewed
        }
        throw loginEnded
    }

    /// What whoever logged in to the page may do by now; nil where the token was revoked, or the node removed.
    private static func today(_ caller: Caller, _ node: any APINode) async throws -> Caller? {
        switch caller.kind {
        case .token:
            guard let row = try await node.apiToken(caller.token ?? ""),
                !Clock.hasExpired(row.expiresAt, createdAt: row.createdAt),
                let hash: String = caller.secretHash
            else { return nil }
            // A login ends with the secret that opened it.
            let found: TokenRotation.Standing? = try await standing(of: hash, row, node)
            return found == .valid || found == .due ? Caller(row, secretHash: hash) : nil
        case .certificate:
            return try await node.hasNode(named: caller.name) ? caller : nil
        case .socket, .task, .fleet, .anybody: return caller
        }
    }

    /// What is sent can be read by nobody on the way.
    package var isEncrypted: Bool { if case .remote = self { true } else { isProxied } }

    /// Checks the caller again while a stream is sent; nil for a caller whose right never ends.
    package func watch(
        _ headers: HTTPFields, _ node: any APINode, _ channel: any Channel
    ) -> (@Sendable () async throws -> Void)? {
        if case .socket = self { return nil }
        return { _ = try await streamCaller(headers, node, channel) }
    }

    /// The caller of a stream that has already started.
    func streamCaller(_ headers: HTTPFields, _ node: any APINode, _ channel: any Channel) async throws -> Caller {
        guard case .container(let identities, _) = self else {
            let known: Caller = try await caller(headers, node, channel)
            guard known.standing != .overdue else { throw Self.overdue(known) }
            return known
        }
        return try await identities.caller(headers[.authorization], now: Clock.now(), isOpen: true)
    }

    private static let advice = "ask an admin to create a token on a node: hivemind auth token create"

    // MARK: - Tokens

    /// The secret may be overdue: check `standing`.
    package static func caller(_ text: String, _ node: any APINode) async throws -> Caller {
        guard text.utf8.count <= header.utf8.count + APIToken.textBytesMax,
            text.prefix(header.count).lowercased() == header.lowercased(),
            let token = APIToken(String(text.dropFirst(header.count)))
        else {
            throw Problem(
                .unauthenticated, "the token is malformed: it is mistyped, truncated or not an API token",
                hint: "copy the token as `hivemind auth token create` printed it: one word that starts with `hm_`")
        }
        let row = try await node.apiToken(token.id)
        let hash: String = Hexadecimal.text(digest(of: token))
        // The same work whether there is such a token or not, so the response time reveals nothing.
        let absent = APITokenRow(
            id: token.id, name: "", hash: String(repeating: "0", count: 64), role: .viewer, namespace: nil,
            createdAt: Clock.now(), expiresAt: Clock.now())
        guard let found: TokenRotation.Standing = try await standing(of: hash, row ?? absent, node), let row else {
            throw Problem(
                .unauthenticated,
                "unknown token: it was revoked, expired long ago or belongs to another cluster, or it was rotated",
                hint: advice)
        }
        guard !Clock.hasExpired(row.expiresAt, createdAt: row.createdAt) else {
            if row.session != nil {
                throw Problem(
                    .unauthenticated, "the session of `\(row.name)` expired at \(row.expiresAt)", hint: "log in again")
            }
            throw Problem(.unauthenticated, "token \(row.id) expired at \(row.expiresAt)", hint: advice)
        }
        if case .replaced(let end) = found {
            throw Problem(
                .unauthenticated, "token \(row.id) was rotated, and this secret stopped working at \(end)",
                hint: "use the new token, or ask an admin to rotate it again: hivemind auth token rotate \(row.id)")
        }
        var caller = Caller(row, secretHash: hash)
        caller.standing = found
        return caller
    }

    private static func standing(of hash: String, _ row: APITokenRow, _ node: any APINode) async throws
        -> TokenRotation.Standing?
    {
        let rotation: TokenRotation =
            try await node.tokenRotation(row.id) ?? TokenRotation(hash: row.hash, issuedAt: row.createdAt)
        let found: TokenRotation.Standing? = rotation.standing(of: hash, now: Clock.now())
        // A renewal needs a leader, and admins need their tokens most during an outage.
        if found == .due || found == .overdue, node.leaderlessMilliseconds != nil { return .valid }
        return found
    }

    /// `context create` calls `whoami` before it saves a token.
    static func acceptsOverdue(_ route: Route) -> Bool {
        [TokenAPI.renew.description.path, TokenAPI.whoAmI.description.path].contains(route.endpoint.path)
    }

    package static func overdue(_ caller: Caller) -> Problem {
        Problem(
            .unauthenticated, "\(caller) is a rotating token, and its secret must be renewed",
            hint: "save it with `hivemind context create`, which renews it automatically, or call POST /v1/whoami/renew"
        )
    }

    package static func digest(of token: APIToken) -> [UInt8] { Array(SHA256.hash(data: Data(token.secret))) }

    // MARK: - Certificates

    /// The handshake has checked that the cluster's authority signed it. It must also belong to a node that is in the
    /// cluster now.
    private static func caller(certificateOf channel: any Channel, _ node: any APINode) async throws -> Caller? {
        let certificate = try await channel.nioSSL_peerCertificate().get()
        guard let certificate else { return nil }
        let names = try PeerCertificates.names(of: certificate)
        guard let name = try await node.node(named: names) else {
            throw Problem(
                .unauthenticated,
                "the certificate does not identify a node of this cluster: the node was removed, or the "
                    + "certificate has another purpose",
                hint: "use a token instead; \(advice)")
        }
        return Caller(kind: .certificate, name: name, role: .admin)
    }

    // MARK: - Log

    /// Logs a refusal for the cluster's operator, without the secret that was shown.
    package func note(_ problem: Problem, _ request: Request, _ channel: any Channel) {
        let rateLimitedLog: RateLimitedLogger
        switch self {
        case .socket: return
        case .remote(let log), .browser(let log), .proxy(_, let log), .container(_, let log): rateLimitedLog = log
        }
        guard problem.code == .unauthenticated || problem.code == .forbidden else { return }
        let from = address(request.headers, channel) ?? "unknown"
        rateLimitedLog.log(
            .warning, "request denied", key: "\(from) \(problem.code.rawValue)",
            metadata: [
                "from": "\(from)", "method": "\(request.method.rawValue)",
                "path": "\(Validation.shown(request.uri.path))", "error": "\(problem.detail)",
            ])
    }
}

extension Caller {
    fileprivate init(_ row: APITokenRow, secretHash: String) {
        self.init(
            kind: .token, name: row.name, token: row.id, role: row.role, namespace: row.namespace,
            expiresAt: row.expiresAt)
        without = row.without ?? []
        self.secretHash = secretHash
        session = row.session
    }
}
