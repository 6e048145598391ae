// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A token for the API, without its secret.
public struct APITokenRow: Hashable, Codable, Sendable {
    /// The kind of the feature record with the secrets of a rotated token. Its name is the token's ID.
    public static let rotationKind: String = "token_rotation"

    public var id: String
    /// For people; may be empty.
    public var name: String
    /// SHA-256 of the secret, hexadecimal.
    public var hash: String
    public var role: APIRole
    /// Nil: good for all namespaces.
    public var namespace: String?
    /// Rights of its role that it does not have. Nil for none.
    public var without: [APIRight]?
    public var createdAt: Timestamp
    public var expiresAt: Timestamp
    /// Set for a token that single sign-on issued. Such a token is a feature record, not a row of `api_tokens`.
    public var session: TokenSession?

    public init(
        id: String, name: String, hash: String, role: APIRole, namespace: String?, createdAt: Timestamp,
        expiresAt: Timestamp
    ) {
        self.id = id
        self.name = name
        self.hash = hash
        self.role = role
        self.namespace = namespace
        self.createdAt = createdAt
        self.expiresAt = expiresAt
    }
}

extension APITokenRow {
    init(row: Row) throws {
        guard let role = APIRole(rawValue: row.text("role")) else { throw CorruptRow("api_tokens", row.text("id")) }
        self.init(
            id: row.text("id"), name: row.text("name"), hash: row.text("hash"), role: role,
            namespace: row.optionalText("namespace"), createdAt: row.time("created_at"),
            expiresAt: row.time("expires_at"))
        guard let words = row.optionalText("lacks") else { return }
        without = try words.split(separator: " ").map { word in
            guard let right = APIRight(rawValue: String(word)) else { throw CorruptRow("api_token_limits", id) }
            return right
        }
    }

    /// Of `api_tokens`, as `t`.
    static let select: String = "SELECT t.*, l.lacks FROM api_tokens t LEFT JOIN api_token_limits l ON l.token = t.id"
}

enum TokenLimitTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS api_token_limits (
            token TEXT PRIMARY KEY,
            lacks TEXT NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("api_token_limits", "token")]
}
