// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Model
package import Store

/// The sessions and the used OIDC tokens of a cluster. It plans the commands that add and prune them.
package struct SessionLedger: Sendable {
    /// The kind of the records of used OIDC tokens. Their name is a digest.
    package static let usedKind: String = "oidc_used"
    /// A used token is remembered this long after its expiry, for nodes whose clock is behind.
    package static let marginMilliseconds: Int64 = 600_000
    /// A person's next login ends the oldest session.
    private static let sessionsMaxPerPerson: Int = 20
    /// These keep one person or rule from using up the records of all.
    private static let usedMaxPerPerson: Int = 100
    private static let countMaxPerRule: Int = 1_000
    /// Bounds the size of one command.
    private static let prunedMax: Int = 200

    private struct Used: Codable, Sendable {
        var owner: String
        var until: Timestamp
    }

    private var sessions: [APITokenRow] = []
    private var used: [String: Used] = [:]
    private var ended: [ChangeRecords.Item] = []

    package init(_ view: StateView, now: Timestamp) throws {
        sessions = try view.sessionTokens(now: now)
        let live: Set<String> = Set(sessions.map(\.id))
        for record in try view.records(TokenSession.kind) where !live.contains(record.name) {
            ended.append(.delete(record.kind, record.name))
        }
        for record in try view.records(Self.usedKind) {
            let entry: Used = try JSON.decode(Used.self, from: Data(record.value.utf8))
            if entry.until > now { used[record.name] = entry } else { ended.append(.delete(record.kind, record.name)) }
        }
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
        var items: [ChangeRecords.Item] = [.put(TokenSession.kind, row.id, value: try Self.text(row), if: .absent)]
        let entry: String = try Self.text(Used(owner: session.owner, until: validUntil + Self.marginMilliseconds))
        for digest in digests { items.append(.put(Self.usedKind, digest, value: entry, if: .absent)) }
        if isPerson {
            for old in own.dropLast(Self.sessionsMaxPerPerson - 1) { items.append(.delete(TokenSession.kind, old.id)) }
        }
        var change = ChangeRecords(items)
        change.requirements = [
            .record(kind: TokenSession.sourceKind, name: session.source, condition: .version(session.version))
        ]
        return change
    }

    package static let replayed: Problem = Claims.rejection(
        "has already been used", hint: "each token is accepted once; request a new one")

    private static func text(_ value: some Encodable) throws -> String {
        String(decoding: try JSON.encode(value), as: UTF8.self)
    }
}
