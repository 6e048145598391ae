// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import DaemonSupport
package import HTTPAPI
internal import Logging
internal import Model
internal import Replication
internal import Store

/// New secrets for existing API tokens.
extension APITokens {
    private static let day: Int64 = 86_400_000
    private static let graceMillisecondsMax: Int64 = 30 * day

    /// Gives any token a secret that the daemon chooses. The reply contains the new token.
    package func rotateAPIToken(_ id: String, _ request: TokenRotateRequest) async throws -> APITokenView {
        let grace: Int64 =
            try Self.grace(request.grace, atMost: Self.graceMillisecondsMax) ?? TokenRotation.graceMilliseconds
        let secret: [UInt8] = randomBytes(APIToken.secretBytes)
        guard let token: APIToken = APIToken("\(APIToken.prefix)\(id)_\(Base32.text(secret))") else {
            throw Self.unknownToken(id)
        }
        let hash: String = Hexadecimal.text(Authentication.digest(of: token))
        var view: APITokenView = try await changeRotation(of: id) {
            $0.rotated(to: hash, graceMilliseconds: grace, now: Clock.now())
        }
        view.token = token.text
        return view
    }

    /// Gives the caller's token the secret that the caller chose. Repeating the request changes nothing.
    package func renewAPIToken(of caller: Caller, _ request: TokenRenewRequest) async throws -> APITokenView {
        guard caller.kind == .token, let id: String = caller.token else {
            throw Problem(.badRequest, "\(caller) has no API token to renew")
        }
        guard let token: APIToken = APIToken("\(APIToken.prefix)\(id)_\(request.secret.text)") else {
            throw Problem(
                .badRequest, "`secret` must be 32 random lower-case base32 or hexadecimal characters",
                hint: "create one with: openssl rand -hex 16")
        }
        let hash: String = Hexadecimal.text(Authentication.digest(of: token))
        // Every role may call this route, so it is not audited as a write by itself.
        let act = Act(by: caller, what: "renew", kind: .token, namespace: "", name: id)
        return try await RequestContext(caller: caller, act: act).perform {
            try await changeRotation(of: id) { try await Self.renewed($0, to: hash, by: caller, grace: request.grace) }
        }
    }

    private static func renewed(_ old: TokenRotation, to hash: String, by caller: Caller, grace text: String?)
        async throws -> TokenRotation
    {
        if old.hash == hash { return old }
        let hint: String = "ask an admin for a new secret: hivemind auth token rotate \(caller.token ?? "")"
        let isAdmin: Bool = caller.role == .admin
        guard old.periodMilliseconds != nil || isAdmin else {
            throw Problem(.forbidden, "\(caller) was created without --rotate and may not renew itself", hint: hint)
        }
        // Otherwise a leaked secret could take the token back during its grace period.
        guard old.hash == caller.secretHash else {
            throw Problem(.conflict, "this secret of \(caller) was already replaced", hint: hint)
        }
        guard !old.previous.contains(where: { $0.hash == hash }) else {
            throw Problem(.badRequest, "the token has had this secret before", hint: "choose a random secret")
        }
        let standard: Int64 = old.periodMilliseconds.map { min($0, day) } ?? TokenRotation.graceMilliseconds
        let chosen: Int64 = try grace(text, atMost: isAdmin ? graceMillisecondsMax : standard) ?? standard
        // One renewal a second, so that a viewer cannot fill the Raft log.
        let wait: Int64 = min(1_000, 1_000 - (Clock.now() - old.issuedAt))
        if wait > 0 { try await Task.sleep(for: .milliseconds(wait)) }
        return old.rotated(to: hash, graceMilliseconds: chosen, now: Clock.now())
    }

    /// Writes the result of `change`, and calls it again if another request changed the token first.
    private func changeRotation(
        of id: String, _ change: (TokenRotation) async throws -> TokenRotation
    ) async throws -> APITokenView {
        let (view, index) = try await backend.updateRecords(of: "token \(id)") { () -> (ChangeRecords?, APITokenView) in
            let (found, record) = try await backend.state.read {
                (try $0.apiToken(id) ?? $0.sessionToken(id), try $0.get(TokenRotation.records, id))
            }
            guard let row: APITokenRow = found else { throw Self.unknownToken(id) }
            guard row.session == nil else {
                throw Problem(
                    .conflict, "token \(id) is a single sign-on session and cannot be rotated",
                    hint: "end the session instead: hivemind auth token revoke \(id)")
            }
            guard row.expiresAt > Clock.now() else {
                throw Problem(
                    .conflict, "token \(id) expired at \(row.expiresAt), and rotation does not extend it",
                    hint: "create a new token: hivemind auth token create")
            }
            let old: TokenRotation = record?.value ?? TokenRotation(hash: row.hash, issuedAt: row.createdAt)
            let new: TokenRotation = try await change(old)
            let item = try TokenRotation.records.put(id, new, over: record)
            return (new == old ? nil : ChangeRecords([item]), APITokenView(row, new))
        }
        if index != nil { backend.log.notice("API token rotated", metadata: ["token": "\(id)"]) }
        return view
    }

    /// The period of a new rotating token, in milliseconds.
    static func rotationPeriod(_ text: String?, life: Duration) throws(Problem) -> Int64? {
        guard let text else { return nil }
        let period: Int64 = try milliseconds(text, field: "rotate")
        guard period >= 1_000, Duration.milliseconds(period) < life else {
            throw Problem(
                .badRequest, "the rotation period must be at least 1 second, and shorter than the token's lifetime",
                hint: "use a shorter --rotate or a longer --ttl, for example --rotate 7d --ttl 365d")
        }
        return period
    }

    private static func grace(_ text: String?, atMost limit: Int64) throws(Problem) -> Int64? {
        guard let text else { return nil }
        let value: Int64 = try milliseconds(text, field: "grace")
        guard value <= limit else {
            throw Problem(
                .badRequest, "the grace period must be at most \(DurationText.text(milliseconds: limit))",
                hint: "use a shorter one, or 0s to end the previous secret immediately")
        }
        return value
    }

    private static func milliseconds(_ text: String, field: String) throws(Problem) -> Int64 {
        do { return try DurationText.milliseconds(text) } catch {
            throw Problem(
                .badRequest, "\(field) \(Validation.shown(text)) \(error.why)",
                hint: "use a number and a unit, for example 12h")
        }
    }

    static func unknownToken(_ id: String) -> Problem {
        Problem(
            .notFound, "no API token \(Validation.shown(id))",
            hint: "use the token's ID, not its name; `hivemind auth token ls` shows it")
    }
}

extension APITokenView {
    init(_ row: APITokenRow, _ rotation: TokenRotation?) {
        self.init(row)
        guard let rotation else { return }
        rotate = rotation.periodMilliseconds.map { DurationText.text(milliseconds: $0) }
        renewAt = rotation.renewAt
        guard rotation.hash != row.hash else { return }
        rotatedAt = rotation.issuedAt
        previousExpiresAt = rotation.previous.map(\.expiresAt).max() ?? rotation.issuedAt
    }
}
