// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// The origin of a token that single sign-on issued.
public struct TokenSession: Hashable, Codable, Sendable {
    /// The kind of the feature records whose value is such an `APITokenRow`. Their name is the token's ID.
    public static let kind: String = "oidc_session"
    /// The kind of the feature records that allow logins: the identity provider and the trust rules.
    public static let sourceKind: String = "oidc_source"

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

extension APITokenRow {
    public init(session record: FeatureRecord) throws {
        self = try JSON.decode(APITokenRow.self, from: Data(record.value.utf8))
    }
}

extension StateView {
    /// The token of a session whose source is unchanged. It may have expired.
    public func sessionToken(_ id: String) throws -> APITokenRow? {
        guard let found: FeatureRecord = try record(TokenSession.kind, id) else { return nil }
        let row: APITokenRow = try APITokenRow(session: found)
        return try isSourceUnchanged(row) ? row : nil
    }

    /// The tokens of the sessions that have not ended, oldest first.
    public func sessionTokens(now: Timestamp) throws -> [APITokenRow] {
        let rows: [APITokenRow] = try records(TokenSession.kind).map { try APITokenRow(session: $0) }
        return try rows.filter { try $0.expiresAt > now && isSourceUnchanged($0) }
            .sorted { $0.createdAt < $1.createdAt }
    }

    private func isSourceUnchanged(_ row: APITokenRow) throws -> Bool {
        guard let session: TokenSession = row.session else { return false }
        let version: UInt64? = try db.row(
            "SELECT version FROM feature_records WHERE kind = ? AND name = ?",
            [TokenSession.sourceKind, session.source]
        )?.index("version")
        return version == session.version
    }
}
