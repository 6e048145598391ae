// SPDX-License-Identifier: Apache-2.0
public import Model

/// The origin of a token that single sign-on issued.
public struct TokenSession: Hashable, Codable, Sendable {
    /// The tokens of sessions, by their IDs.
    public static let records: RecordType<String, APITokenRow> = RecordType(
        "oidc_session", coding: .snakeCase, limits: RecordLimits(perCluster: 20_000))
    /// The records that allow logins, without their values. Single sign-on reads those as a provider or as trust rules.
    public static let sources: RecordType<String, NoValue> = RecordType("oidc_source", coding: .exact)

    /// The name of the record that allowed the login.
    public var source: String
    /// The version of that record. The session ends when the record is changed or deleted.
    public var version: UInt64
    /// The person or trust rule. All sessions of one owner share their limits.
    public var owner: String

    public init(source: String, version: UInt64, owner: String) {
        self.source = source
        self.version = version
        self.owner = owner
    }
}

extension StateView {
    /// The token of a session whose source is unchanged. It may have expired.
    public func sessionToken(_ id: String) throws -> APITokenRow? {
        guard let row = try get(TokenSession.records, id)?.value else { return nil }
        return try isSourceUnchanged(row) ? row : nil
    }

    /// The tokens of the sessions that have not ended, oldest first.
    public func sessionTokens(now: Timestamp) throws -> [APITokenRow] {
        let rows: [APITokenRow] = try list(TokenSession.records).map(\.value)
        return try rows.filter { try $0.expiresAt > now && isSourceUnchanged($0) }
            .sorted { $0.createdAt < $1.createdAt }
    }

    private func isSourceUnchanged(_ row: APITokenRow) throws -> Bool {
        guard let session: TokenSession = row.session else { return false }
        return try version(TokenSession.sources, session.source) == session.version
    }
}
