// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import FleetProtocol
package import FoundationEssentials
internal import GRDB
internal import Model

extension HubTransaction {
    private static let missedHeartbeatsMax: Int64 = 3
    private static let selectClusters = """
        SELECT c.id, c.name, version, c.labels, state, registered_at, last_seen, reported_at, summary, t.id AS token
        FROM clusters c LEFT JOIN tokens t ON t.cluster = c.id
        """

    /// Creates or updates a cluster, and binds the token to it.
    /// - Returns: the cluster's id, and whether the token was unused.
    package func register(_ registration: Registration, token: TokenHash) throws -> (id: String, isNew: Bool) {
        func given(_ text: String?) -> String? { text == "" ? nil : text }
        let bound = try authenticate(token)
        let id = given(registration.id) ?? bound ?? randomText(bytes: 8)
        let name = given(registration.clusterName) ?? given(registration.name) ?? ""
        guard bound == nil || bound == id else { throw Problem.tokenOfAnotherCluster }
        guard id.utf8.count <= 128, percentEncoded(id) == id, !id.hasPrefix(".") else {
            throw Problem(
                .invalidName, "invalid cluster id \(Validation.shown(id))",
                hint: "use up to 128 letters, digits, `-`, `_` and `.`, and do not start with `.`")
        }
        try requireShortText(name, "cluster name")
        if let version = given(registration.version) { try requireShortText(version, "version") }
        try requireLabels(registration.labels ?? [:])
        try requireUnused(id: id, name: name, isNew: bound == nil)
        if bound == nil {
            // Without the labels of its revoked token, the cluster would drop out of rollouts by label.
            try run(
                """
                UPDATE tokens SET labels = c.revoked_labels FROM clusters c
                WHERE hash = ? AND CAST(tokens.labels AS TEXT) = '{}' AND c.id = ? AND c.revoked_labels IS NOT NULL
                """, token.text, id)
        }
        let assigned: [String: String]? = try rows("SELECT labels FROM tokens WHERE hash = ?", token.text).first?
            .json("labels")
        let labels = (registration.labels ?? [:]).merging(assigned ?? [:]) { $1 }
        try run(
            """
            INSERT INTO clusters (id, name, version, labels, state, registered_at, last_seen)
            VALUES (?1, ?2, ?3, ?4, 'connected', ?5, ?5)
            ON CONFLICT (id) DO UPDATE SET name = ?2, version = ?3, labels = ?4, state = 'connected', last_seen = ?5
            """, id, name, given(registration.version), JSON.encodeExact(labels), now.milliseconds)
        // A command may follow before the first heartbeat.
        if let metadata = registration.metadata, metadata[CommandType.metadataKey] != nil {
            try run("UPDATE clusters SET metadata = ? WHERE id = ?", Data(metadata.jsonText.utf8), id)
        }
        if bound == nil { try run("UPDATE tokens SET cluster = ? WHERE hash = ?", id, token.text) }
        // A new leader registers first. It must get the open commands without the pause between repeated offers.
        try run("UPDATE commands SET offered_at = NULL WHERE cluster = ? AND state = 'delivered'", id)
        return (id, bound == nil)
    }

    /// Names and ids select clusters, so no text may stand for two of them.
    private func requireUnused(id: String, name: String, isNew: Bool) throws {
        guard try rows("SELECT 1 FROM clusters WHERE id != ?1 AND (name IN (?1, ?2) OR id = ?2)", id, name).isEmpty
        else {
            throw Problem(
                .conflict, "another cluster has the name \(Validation.shown(name)) or uses this id as its name",
                hint: "use another name, or remove the other cluster with `hivemind-fleet rm`")
        }
        guard isNew else { return }
        guard try rows("SELECT 1 FROM tokens WHERE cluster = ?", id).isEmpty else {
            throw Problem(
                .conflict, "cluster `\(id)` is registered with another token",
                hint: "revoke that token first with `hivemind-fleet token revoke`")
        }
        try requireFewer(
            rows("SELECT count(*) FROM clusters WHERE id != ?", id), than: 10_000, "clusters",
            hint: "remove unused clusters with `hivemind-fleet rm`")
    }

    package func record(_ heartbeat: AgentHeartbeat, of id: String) throws {
        guard heartbeat.agentId == nil || heartbeat.agentId == id else {
            throw Problem(.badRequest, "`agent_id` differs from the id in the path")
        }
        let version = heartbeat.metadata?["version"]?.text.flatMap { $0.isEmpty ? nil : $0 }
        if let version { try requireShortText(version, "version") }
        let state = heartbeat.status.flatMap(AgentState.init(rawValue:)) ?? .connected
        try run(
            "UPDATE clusters SET last_seen = ?, state = ?, version = coalesce(?, version), metadata = ? WHERE id = ?",
            now.milliseconds, state.rawValue, version, heartbeat.metadata.map { Data($0.jsonText.utf8) }, id)
    }

    /// - Parameter status: a `ClusterStatus` as it arrived.
    package func record(status: Data, summary: StatusSummary, of id: String) throws {
        try run("INSERT INTO statuses VALUES (?1, ?2) ON CONFLICT (cluster) DO UPDATE SET body = ?2", id, status)
        try run(
            "UPDATE clusters SET reported_at = ?, summary = ? WHERE id = ?", now.milliseconds,
            JSON.encodeExact(summary), id)
    }

    package func clusters() throws -> [AgentView] { try rows(Self.selectClusters + " ORDER BY c.name").map(view) }

    /// - Parameter reference: a name or an id.
    func cluster(_ reference: String) throws -> AgentView {
        guard let row = try rows(Self.selectClusters + " WHERE c.id = ?1 OR c.name = ?1", reference).first else {
            throw Problem(
                .notFound, "cluster \(Validation.shown(reference)) does not exist",
                hint: "list the clusters with `hivemind-fleet ls`")
        }
        return try view(row)
    }

    /// The caller decodes the status, because a large one would delay every other transaction.
    package func details(of reference: String) throws -> (view: AgentView, status: Data?) {
        var view = try cluster(reference)
        view.metadata = try rows("SELECT metadata FROM clusters WHERE id = ?", view.id).first?.json("metadata")
        return (view, try rows("SELECT body FROM statuses WHERE cluster = ?", view.id).first?["body"])
    }

    /// Also deletes its token and status.
    package func removeCluster(_ reference: String) throws {
        let id = try cluster(reference).id
        try run("DELETE FROM clusters WHERE id = ?", id)
        try failCommands(of: id, "the cluster was removed from the hub")
    }

    private func view(_ row: Row) throws -> AgentView {
        var view = AgentView(
            id: row["id"], name: row["name"], registeredAt: Timestamp(milliseconds: row["registered_at"]),
            lastSeen: Timestamp(milliseconds: row["last_seen"]))
        view.revoked = row["token"] as String? == nil
        if !view.revoked, now - view.lastSeen <= Self.missedHeartbeatsMax * heartbeatMilliseconds {
            view.status = AgentState(rawValue: row["state"]) ?? .error
        }
        view.version = row["version"]
        view.labels = try row.json("labels") ?? [:]
        view.reportedAt = row.time("reported_at")
        view.summary = try row.json("summary")
        return view
    }
}
