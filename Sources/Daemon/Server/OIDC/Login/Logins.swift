// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import OIDCPlan
internal import Store
internal import Synchronization

/// Turns verified OIDC tokens into sessions.
final class Logins: Sendable {
    /// A verified OIDC token and the access that it is given.
    struct Proof: Sendable {
        var grant: Grant
        var session: TokenSession
        var digests: [String]
        var validUntil: Timestamp
    }

    let backend: NodeBackend
    let settings: StoredSettings
    private let rate = Mutex(LoginRate())

    init(backend: NodeBackend) {
        self.backend = backend
        settings = StoredSettings(backend: backend, issuers: IssuerClient())
    }

    /// Runs a step of a login, which anybody may request. Limits its rate, and audits a rejection.
    func guarded<Value: Sendable>(_ request: APIRequest, _ step: () async throws -> Value) async throws -> Value {
        let address: String = request.remoteAddress ?? "socket"
        guard rate.withLock({ $0.admits(address, now: Clock.monotonic()) }) else {
            throw Problem(.busy, "too many login requests from \(address)", hint: "try again in 10 seconds")
        }
        // A rule that was set a moment ago must apply, and one that was deleted must not.
        try await settings.catchUp()
        do { return try await step() } catch let problem as Problem
            where problem.code == .unauthenticated || problem.code == .forbidden
        {
            let actor: String? = problem.subject?.kind == Grant.actorKind ? problem.subject?.name : nil
            var act = Act(
                at: Clock.now(), actor: actor ?? "unknown", what: "login", kind: "token", namespace: "",
                name: "from \(address)")
            (act.source, act.refusal) = ("unknown", Claims.line(problem.detail))
            if request.isProxied { act.address = address }
            backend.record(act)
            throw problem
        }
    }

    func exchange(_ request: TokenExchange) async throws -> APITokenView {
        let token = try SignedToken(request.token)
        let named: String = token.unverified.issuer
        // The node contacts only issuers that an admin has named.
        let candidates: [(rule: TrustRule, version: UInt64)] = try await backend.state.read {
            try StoredSettings.rules($0).filter { $0.rule.issuer == named }
        }.filter { request.rule == nil || $0.rule.name == request.rule }
        var verified: [TrustRule] = []
        var failure: Problem = Claims.rejection(
            "has the issuer \(Claims.shown(named)), which "
                + (request.rule.map { "trust rule \(Claims.shown($0)) does not name" } ?? "no trust rule names"),
            hint: "an admin can trust it with `hivemind auth oidc trust set`")
        // Rules of one issuer may trust different CAs.
        for issuer in Set(candidates.map { Issuer($0.rule) }) {
            do {
                _ = try await settings.issuers.verify(token, from: issuer)
                verified += candidates.map { $0.rule }.filter { Issuer($0) == issuer }
            } catch let problem as Problem { failure = problem }
        }
        guard !verified.isEmpty else { throw failure }
        verified.sort { ($0.name ?? "") < ($1.name ?? "") }
        let validUntil: Timestamp = try token.unverified.validUntil(issuer: named, now: Clock.now())
        let grant = try Grant(token.unverified, rules: verified, namespace: request.namespace)
        let version: UInt64? = candidates.first { Grant.rulePrefix + ($0.rule.name ?? "") == grant.source }?.version
        let session = TokenSession(source: grant.source, version: version ?? 0, owner: grant.source)
        return try await open(Proof(grant: grant, session: session, digests: [token.digest], validUntil: validUntil))
    }

    /// - Returns: the new session with its token.
    func open(_ proof: Proof) async throws -> APITokenView {
        func random(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8.random(in: 0...255) } }
        guard let token = APIToken(identity: random(APIToken.identityBytes), secret: random(APIToken.secretBytes))
        else {
            throw Problem(.internal, "cannot create a token")
        }
        let (grant, now): (Grant, Timestamp) = (proof.grant, Clock.now())
        var row = APITokenRow(
            id: token.id, name: grant.name, hash: Hexadecimal.text(Authentication.digest(of: token)), role: grant.role,
            namespace: grant.namespace, createdAt: now, expiresAt: now + (try DurationText.milliseconds(grant.ttl)))
        (row.without, row.session) = (grant.without, proof.session)
        let ledger: SessionLedger = try await backend.state.read { try SessionLedger($0, now: now) }
        let change: ChangeRecords = try ledger.opening(
            row, proof.session, digests: proof.digests, validUntil: proof.validUntil)
        var caller = Caller(kind: .token, name: row.name, token: row.id, role: row.role, namespace: row.namespace)
        caller.session = proof.session
        do { try await write(change, by: caller, as: "login") } catch  where error.hasCode(.preconditionFailed) {
            guard try await settings.version(of: grant.source) != proof.session.version else {
                throw SessionLedger.replayed
            }
            throw Problem(.conflict, "the settings of single sign-on changed during the login", hint: "log in again")
        }
        var view = APITokenView(row)
        view.token = token.text
        return view
    }

    func close(_ caller: Caller) async throws {
        guard caller.session != nil, let id: String = caller.token else {
            throw Problem(
                .badRequest, "\(caller) is not a single sign-on session",
                hint: "an admin can revoke an API token with `hivemind auth token revoke`")
        }
        try await write(ChangeRecords([TokenSession.records.delete(id)]), by: caller, as: "logout")
    }

    /// The routes of logins are not audited by themselves, because they require no role.
    private func write(_ change: ChangeRecords, by caller: Caller, as action: String) async throws {
        let act = Act(by: caller, what: action, kind: .token, namespace: "", name: caller.token ?? "")
        let context = RequestContext(caller: caller, act: act)
        try await context.perform { _ = try await backend.write(.changeRecords(change)) }
        if let missing: Act = context.unrecorded { await backend.recordDurably(missing) }
    }
}
