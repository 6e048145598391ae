// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// The transport of a saved context. It renews a rotating token when the daemon asks for that, and saves the new one.
///
/// The client chooses the new secret and saves it before it sends the request. So a lost reply loses nothing, and
/// concurrent processes propose the same secret.
public final class RenewingTransport: Transport {
    private struct State {
        var token: String?
        var transport: any Transport
        /// An earlier process did not learn the result of its renewal.
        var isPending: Bool
        var failedAt: ContinuousClock.Instant?
    }

    private static let dueHeader: String = "hivemind-token-renew"
    /// The saved token may itself be overdue, so a request can be rejected twice.
    private static let retriesMax: Int = 2

    public let context: Context
    private let file: ContextFile
    private let connect: @Sendable (Context) -> any Transport
    private let warn: @Sendable (String) -> Void
    private let state: Mutex<State>

    /// - Parameter warn: receives a message for the user if an automatic renewal fails.
    public init(
        _ context: Context, file: ContextFile,
        connect: @escaping @Sendable (Context) -> any Transport = { RemoteTransport($0) },
        warn: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.context = context
        self.file = file
        self.connect = connect
        self.warn = warn
        state = Mutex(State(token: context.token, transport: connect(context), isPending: context.nextToken != nil))
    }

    public func send(_ request: APIRequest) async throws -> APIReply {
        var retries: Int = 0
        while true {
            let used: State = state.withLock { $0 }
            let reply: APIReply = try await used.transport.send(request)
            if reply.status == 401 {
                if let error: CLIError = endedSession { throw error }
                // The daemon did not run the request, so it is safe to repeat.
                guard retries < Self.retriesMax, await recover(used.token, after: reply) else { return reply }
                retries += 1
                continue
            }
            let isResting: Bool = used.failedAt.map { ContinuousClock.now - $0 < .seconds(60) } ?? false
            if reply.headers[Self.dueHeader] != nil || used.isPending, !isResting {
                _ = await recover(used.token, after: reply)
            }
            return reply
        }
    }

    public func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        let reader = Reader(owner: self) { $0.lines(request) }
        return AsyncThrowingStream { try await reader.next() }
    }

    public func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        let reader = Reader(owner: self) { $0.pieces(request) }
        return AsyncThrowingStream { try await reader.next() }
    }

    /// Replaces the secret of the token now, and saves it in every context that has the same token.
    /// - Parameter grace: how long the previous secret keeps working; nil for the daemon's default.
    /// - Returns: the daemon's reply, whose body is an `APITokenView`.
    public func renew(grace: String?) async throws -> APIReply {
        guard let token: String = state.withLock({ $0.token }), let reply = try await renew(token, grace: grace) else {
            throw CLIError(
                .conflict, "the token is not saved in a context, or another command has just renewed it",
                hint: "run `hivemind context ls` to check the context, then try again")
        }
        return reply
    }

    /// The error for a rejected token, if single sign-on issued it.
    private var endedSession: CLIError? {
        guard let session: Context.Session = context.session,
            session.token == context.token.flatMap({ APIToken($0)?.id })
        else { return nil }
        let now = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
        let what: String =
            session.expiresAt <= now
            ? "expired at \(session.expiresAt)" : "has ended: it was revoked, or the sign-on settings have changed"
        let how: String = session.isExchanged ? "--oidc-token-stdin <NEW_TOKEN" : "--sso"
        return CLIError(
            .authentication, "the session of \(context) \(what)",
            hint: "log in again: hivemind login --name \(context.name) \(how)",
            code: Problem.Code.unauthenticated.rawValue)
    }

    /// Switches to the token that another process saved, or renews the token if the daemon asked for that.
    /// - Returns: whether there is a new token to try.
    private func recover(_ used: String?, after reply: APIReply) async -> Bool {
        guard let used else { return false }
        state.withLock { $0.isPending = false }
        do {
            guard let saved: Context = holder(of: used, in: try file.read()) else { return false }
            if saved.token == used {
                guard reply.headers[Self.dueHeader] != nil || saved.nextToken != nil else { return false }
                if try await renew(used, grace: nil) != nil { return true }
            }
            guard let token: String = holder(of: used, in: try file.read())?.token, token != used else { return false }
            adopt(token)
            return true
        } catch {
            state.withLock { $0.failedAt = ContinuousClock.now }
            if !Task.isCancelled { warn("warning: cannot renew the token of \(context): \(error)") }
            return false
        }
    }

    /// - Returns: nil if no context has the token `old` any more.
    private func renew(_ old: String, grace: String?) async throws -> APIReply? {
        guard let next: String = try propose(after: old), let secret: Substring = next.split(separator: "_").last
        else { return nil }
        let body = TokenRenewRequest(secret: Secret(String(secret)), grace: grace)
        let request = APIRequest(
            method: "POST", path: TokenAPI.renew.description.path, headers: ["Content-Type": "application/json"],
            body: try .json(body), timeout: .seconds(15))
        var reply: APIReply = try await transport(for: old).send(request)
        // An earlier attempt may have succeeded, and the old secret may have ended since.
        if reply.status == 401 { reply = try await transport(for: next).send(request) }
        if reply.isSuccess {
            try change(old) { ($0.token, $0.nextToken) = (next, nil) }
            adopt(next)
            return reply
        }
        // After any other status the daemon may have the new secret.
        if [400, 403, 404, 409].contains(reply.status) { try change(old) { $0.nextToken = nil } }
        throw Client.error(reply, request)
    }

    /// Saves a new token beside the old one, unless one is saved already.
    private func propose(after old: String) throws -> String? {
        guard let id: String = APIToken(old)?.id else { return nil }
        let secret: [UInt8] = (0..<APIToken.secretBytes).map { _ in UInt8.random(in: 0...255) }
        var next: String?
        try file.update { list in
            let holders: [Int] = list.contexts.indices.filter { list.contexts[$0].token == old }
            guard !holders.isEmpty else { return }
            let pending: [String] = holders.compactMap { list.contexts[$0].nextToken }
            next = pending.first ?? "\(APIToken.prefix)\(id)_\(Base32.text(secret))"
            for index in holders { list.contexts[index].nextToken = next }
        }
        return next
    }

    private func change(_ token: String, _ body: (inout Context) -> Void) throws {
        try file.update { list in
            for index in list.contexts.indices where list.contexts[index].token == token { body(&list.contexts[index]) }
        }
    }

    /// The saved context with a secret of the same token.
    private func holder(of token: String, in list: SavedContexts) -> Context? {
        guard let id: String = APIToken(token)?.id else { return nil }
        let holders: [Context] = list.contexts.filter { $0.token.flatMap { APIToken($0)?.id } == id }
        return holders.first { $0.name == context.name } ?? holders.first
    }

    private func transport(for token: String) -> any Transport {
        let current: State = state.withLock { $0 }
        if current.token == token { return current.transport }
        var changed: Context = context
        changed.token = token
        return connect(changed)
    }

    private func adopt(_ token: String) {
        let next = State(token: token, transport: transport(for: token), isPending: false)
        state.withLock { $0 = next }
    }

    /// Opens a stream again if the daemon rejected its token.
    private actor Reader {
        typealias Open = @Sendable (any Transport) -> AsyncThrowingStream<[UInt8], any Error>

        private let owner: RenewingTransport
        private let open: Open
        private var iterator: LineIterator?

        init(owner: RenewingTransport, open: @escaping Open) {
            self.owner = owner
            self.open = open
        }

        func next() async throws -> [UInt8]? {
            if let iterator { return try await iterator.next() }
            var retries: Int = 0
            while true {
                let used: State = owner.state.withLock { $0 }
                let opened = LineIterator(open(used.transport).makeAsyncIterator())
                iterator = opened
                do {
                    return try await opened.next()
                } catch let refused as RefusedReply where refused.reply.status == 401 {
                    if let error: CLIError = owner.endedSession { throw error }
                    guard retries < RenewingTransport.retriesMax, await owner.recover(used.token, after: refused.reply)
                    else { throw refused }
                    retries += 1
                }
            }
        }
    }
}
