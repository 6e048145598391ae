// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// The sessions and the used OIDC tokens of a cluster. It plans the commands that add and prune them.
package struct SessionLedger: Sendable {
    /// The used OIDC tokens, by their digests.
    static let usedTokens: RecordType<String, Used> = RecordType(
        "oidc_used", coding: .snakeCase, limits: TokenSession.records.limits)
    /// A used token is remembered this long after its expiry, for nodes whose clock is behind.
    package static let marginMilliseconds: Int64 = 600_000
    /// A person's next login ends the oldest session.
    private static let sessionsMaxPerPerson: Int = 20
    /// These keep one person or rule from using up the records of all.
    private static let usedMaxPerPerson: Int = 100
    private static let countMaxPerRule: Int = 1_000
    /// Bounds the size of one command.
    private static let prunedMax: Int = 200

    struct Used: Codable, Sendable {
        var owner: String
        var until: Timestamp
    }

    private var sessions: [APITokenRow] = []
    private var used: [String: Used] = [:]
    private var ended: [ChangeRecords.Item] = []

    package init(_ view: StateView, now: Timestamp) throws {
        sessions = try view.sessionTokens(now: now)
        let live: Set<String> = Set(sessions.map(\.id))
        for id in try view.keys(TokenSession.records) where !live.contains(id) {
            ended.append(TokenSession.records.delete(id))
        }
        for record in try view.list(Self.usedTokens) {
            if record.value.until > now {
                used[record.key] = record.value
            } else {
                ended.append(Self.usedTokens.delete(record.key))
            }
        }
    }

    /// Whether the cluster has any session or used token, also ended ones.
    package static func hasRecords(in view: StateView) throws -> Bool {
        try view.span(TokenSession.records).count + view.span(usedTokens).count > 0
    }

    /// Deletes sessions that have ended, and used tokens that can no longer be replayed. Nil if there are none.
    package var pruning: ChangeRecords? { ended.isEmpty ? nil : ChangeRecords(Array(ended.prefix(Self.prunedMax))) }

    /// One command that marks an OIDC token as used and stores its session. The state machine rejects it with
    /// `preconditionFailed` if another node has used the token, or if the session's source has changed.
    /// - Parameters:
    ///   - digests: identify the OIDC token.
    ///   - validUntil: from then on every node rejects the OIDC token as expired.
    package func opening(_ token: APITokenRow, _ session: TokenSession, digests: [String], validUntil: Timestamp) throws
        -> ChangeRecords
    {
        guard !digests.contains(where: { used[$0] != nil }) else { throw Self.replayed }
        let isPerson: Bool = session.source == Grant.providerSource
        let own: [APITokenRow] = sessions.filter { $0.session?.owner == session.owner }
        let uses: Int = used.values.count { $0.owner == session.owner }
        guard isPerson ? uses < Self.usedMaxPerPerson : max(uses, own.count) < Self.countMaxPerRule else {
            throw Problem(
                .busy, "\(isPerson ? "this user" : "the trust rule") has too many logins that have not expired yet",
                hint: "reuse a session, or try again later")
        }
        var row: APITokenRow = token
        row.session = session
        // The colon keeps it apart from the names of namespaces.
        let share: String = "login:\(session.owner)"
        var items: [ChangeRecords.Item] = [try TokenSession.records.put(row.id, row, if: .absent).counted(in: share)]
        let entry = Used(owner: session.owner, until: validUntil + Self.marginMilliseconds)
        for digest in digests { items.append(try Self.usedTokens.put(digest, entry, if: .absent).counted(in: share)) }
        if isPerson {
            for old in own.dropLast(Self.sessionsMaxPerPerson - 1) { items.append(TokenSession.records.delete(old.id)) }
        }
        var change = ChangeRecords(items)
        change.requirements = [TokenSession.sources.requirement(session.source, .version(session.version))]
        return change
    }

    package static let replayed: Problem = Claims.rejection(
        "has already been used", hint: "each token is accepted once; request a new one")

}
