// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import GRDB
internal import Model

/// The SHA-256 of a token. The hub stores and compares only this.
package struct TokenHash: Equatable, Sendable {
    let text: String

    package init(of token: some StringProtocol) { text = Hexadecimal.text(SHA256.hash(data: Array(token.utf8))) }
}

extension HubTransaction {
    package func createToken(_ request: TokenRequest) throws -> TokenView {
        if let name = request.name {
            try requireShortText(name, "token name")
            guard try rows("SELECT 1 FROM tokens WHERE name = ?1 OR id = ?1", name).isEmpty else {
                throw Problem(.conflict, "token \(Validation.shown(name)) already exists", hint: "use another name")
            }
        }
        try requireLabels(request.labels ?? [:])
        try requireFewer(rows("SELECT count(*) FROM tokens"), than: 10_000, "tokens", hint: "revoke unused tokens")
        var view = TokenView(
            id: randomText(bytes: 6), name: request.name, labels: request.labels ?? [:], createdAt: now)
        let secret = "hmf_" + randomText(bytes: 32)
        try run(
            "INSERT INTO tokens (id, hash, name, labels, created_at) VALUES (?, ?, ?, ?, ?)",
            view.id, TokenHash(of: secret).text, view.name, JSON.encodeExact(view.labels), now.milliseconds)
        view.token = secret
        return view
    }

    package func tokens() throws -> [TokenView] {
        try rows(
            """
            SELECT t.*, c.name AS cluster_name FROM tokens t LEFT JOIN clusters c ON c.id = t.cluster
            ORDER BY t.rowid
            """
        ).map { row in
            var view = TokenView(
                id: row["id"], name: row["name"], labels: try row.json("labels") ?? [:],
                createdAt: Timestamp(milliseconds: row["created_at"]))
            view.cluster = row["cluster_name"]
            return view
        }
    }

    package func revokeToken(_ reference: String) throws {
        guard let row = try rows("SELECT id, cluster FROM tokens WHERE id = ?1 OR name = ?1", reference).first else {
            throw Problem(
                .notFound, "token \(Validation.shown(reference)) does not exist",
                hint: "list the tokens with `hivemind-fleet token ls`")
        }
        try run(
            "UPDATE clusters SET revoked_labels = t.labels FROM tokens t WHERE t.id = ? AND t.cluster = clusters.id",
            row["id"] as String)
        try run("DELETE FROM tokens WHERE id = ?", row["id"] as String)
        if let cluster: String = row["cluster"] { try failCommands(of: cluster, "the cluster's token was revoked") }
    }

    /// - Returns: the id of the token's cluster, or nil if no cluster has registered with it.
    package func authenticate(_ token: TokenHash) throws -> String? {
        guard let row = try rows("SELECT cluster FROM tokens WHERE hash = ?", token.text).first else {
            throw Problem(.unauthenticated, "the token is unknown or revoked", hint: "check the token")
        }
        return row["cluster"]
    }

    /// Requires that the token belongs to this cluster.
    package func authorize(_ token: TokenHash, cluster id: String) throws {
        guard let own = try authenticate(token) else {
            throw Problem(.notFound, "cluster \(Validation.shown(id)) is not registered", hint: "register first")
        }
        guard own == id else { throw Problem.tokenOfAnotherCluster }
    }
}

extension Problem {
    static let tokenOfAnotherCluster = Problem(
        .forbidden, "the token belongs to another cluster",
        hint: "create a token for each cluster with `hivemind-fleet token create`")
}
