// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import FleetProtocol
internal import FoundationEssentials
internal import GRDB
internal import Idioms
internal import Model

extension HubTransaction {
    static let defaultTimeoutSeconds = 600
    static let commandColumns =
        "id, type, cluster, cluster_name, state, stage, created_at, expires_at, ended_at, error, output, output_end"
    private static let openCommandsMax = 100
    /// Counts the ended commands that belong to no rollout.
    private static let historyMax = 500
    private static let shortTextBytesMax = 4096
    /// A cluster rejects a list of more than 32 MiB. It gets the later commands when the first have ended.
    private static let offerBytesMax: Int = 16 << 20

    package func createCommand(_ request: CommandRequest, for reference: String) throws -> CommandView {
        try request.validate()
        let (target, id) = (try recipient(reference, of: request.type), randomText(bytes: 12))
        try requireFewer(
            rows("SELECT count(*) FROM commands WHERE cluster = ? AND state IN ('queued', 'delivered')", target.id),
            than: Self.openCommandsMax, "open commands for a cluster", hint: "wait until they end or expire")
        try run(
            """
            INSERT INTO commands (id, type, cluster, cluster_name, state, created_at, expires_at, payload)
            VALUES (?1, ?2, ?3, ?4, 'queued', ?5, ?5 + 1000 * ?6, ?7)
            """, id, request.type, target.id, target.name, now.milliseconds,
            request.timeoutSeconds ?? Self.defaultTimeoutSeconds, Data((request.payload ?? [:]).jsonText.utf8))
        try run(
            """
            DELETE FROM commands WHERE number IN (SELECT number FROM commands
                WHERE rollout IS NULL AND ended_at IS NOT NULL ORDER BY ended_at DESC LIMIT -1 OFFSET ?)
            """, Self.historyMax)
        changed.insert(.cluster(target.id))
        return try command(id, of: target.id)
    }

    func recipient(_ reference: String, of type: String) throws -> AgentView {
        let target = try cluster(reference)
        guard !target.revoked else {
            throw Problem(
                .conflict, "the token of cluster \(Validation.shown(target.name)) was revoked",
                hint: "connect it with a new token, or remove it with `hivemind-fleet rm`")
        }
        guard CommandType(rawValue: type)?.isOptional == true else { return target }
        let metadata: JSONValue? = try rows("SELECT metadata FROM clusters WHERE id = ?", target.id).first?
            .json("metadata")
        guard metadata?[CommandType.metadataKey]?.array?.contains(.text(type)) == true else {
            throw Problem(
                .conflict,
                "cluster \(Validation.shown(target.name)) (version \(target.version ?? "unknown")) does not support the "
                    + "command `\(type)`",
                hint: "upgrade it, and check with `hivemind-fleet ls` that it is connected")
        }
        return target
    }

    package func command(_ id: String, of reference: String) throws -> CommandView {
        let sql = "SELECT \(Self.commandColumns), result FROM commands WHERE id = ? AND cluster = ?"
        guard let row = try rows(sql, id, cluster(reference).id).first else { throw unknownCommand(id) }
        var view = commandView(row)
        view.result = try row.json("result")
        return view
    }

    /// Newest first.
    package func commands(of reference: String) throws -> [CommandView] {
        let sql = "SELECT \(Self.commandColumns) FROM commands WHERE cluster = ? ORDER BY number DESC LIMIT 100"
        return try rows(sql, cluster(reference).id).map(commandView)
    }

    /// The commands that a cluster still has to answer, oldest first. They count as delivered from now on.
    package func offer(to cluster: String) throws -> (commands: [AgentCommand], hasNew: Bool) {
        let all: [Row] = try rows(
            """
            SELECT c.id, c.type, c.created_at, expires_at, offered_at, coalesce(c.payload, r.payload) AS payload
            FROM commands c INDEXED BY commands_of_cluster LEFT JOIN rollouts r ON r.id = c.rollout
            WHERE cluster = ? AND c.state IN ('queued', 'delivered') AND expires_at > ? ORDER BY c.created_at, c.number
            """, cluster, now.milliseconds)
        var bytes: Int = 0
        let open: [Row] = all.filter { row in
            bytes += (row["payload"] as Data?)?.count ?? 0
            return bytes <= Self.offerBytesMax
        }
        let new = open.filter { $0.time("offered_at") == nil }
        for row in new {
            try run(
                "UPDATE commands SET state = 'delivered', offered_at = ? WHERE id = ?", now.milliseconds,
                row["id"] as String)
        }
        let commands = try open.map { row in
            AgentCommand(
                id: row["id"], type: row["type"], payload: try row.json("payload"),
                createdAt: Timestamp(milliseconds: row["created_at"]), expiresAt: row.time("expires_at"))
        }
        return (commands, !new.isEmpty)
    }

    /// Adds to the output of a running command. Output that arrives after the command's end is dropped.
    package func record(_ piece: PartialOutput, of id: String, from cluster: String) throws {
        let sql = "SELECT output FROM commands WHERE id = ? AND cluster = ?"
        guard let row = try rows(sql, id, cluster).first else { throw unknownCommand(id) }
        // SQLite would end the text at a NUL.
        let added = piece.output.utf8.filter { $0 != 0 }
        let all = Array((row["output"] as String? ?? "").utf8) + added
        let kept = all.suffix(PartialOutput.bytesMax).drop(while: UTF8.isContinuation)
        try run(
            """
            UPDATE commands SET output = ?, output_end = coalesce(output_end, 0) + ?
            WHERE id = ? AND state = 'delivered'
            """, String(utf8: kept), added.count, id)
    }

    /// The first result counts. A late one is stored, but it changes neither the command's state nor its rollout.
    package func record(_ result: CommandResult, of id: String, from cluster: String) throws {
        try expireCommands()
        let sql = "SELECT state, rollout, result IS NULL AS is_first FROM commands WHERE id = ? AND cluster = ?"
        guard let row = try rows(sql, id, cluster).first, let state = CommandState(rawValue: row["state"]),
            state != .waiting
        else { throw unknownCommand(id) }
        guard row["is_first"] as Bool else { return }
        let rollout: String? = row["rollout"]
        var result = result
        result.output = result.output?.cut(to: rollout == nil ? FleetLimits.outputBytesMax : Self.shortTextBytesMax)
        result.error = result.error?.cut(to: Self.shortTextBytesMax)
        if (result.metadata?.jsonText.utf8.count ?? 0) > Self.shortTextBytesMax { result.metadata = nil }
        try run("UPDATE commands SET result = ? WHERE id = ?", JSON.encodeExact(result), id)
        guard !state.hasEnded else { return }
        let error = result.error?.nilIfEmpty ?? "the cluster reported a failure without a reason"
        try end(id, result.success ? .succeeded : .failed, error: result.success ? nil : error)
        try advanceRollouts()
    }

    /// Applies the passing of time.
    package func tick() throws {
        try expireCommands()
        try advanceRollouts()
    }

    private func expireCommands() throws {
        let sql = "SELECT id, state FROM commands WHERE state IN ('queued', 'delivered') AND expires_at <= ?"
        for row in try rows(sql, now.milliseconds) {
            let error =
                row["state"] as String == "queued"
                ? "the cluster did not fetch the command in time"
                : "the cluster fetched the command but sent no result in time, so the outcome is unknown"
            try end(row["id"], .expired, error: error)
        }
    }

    func failCommands(of cluster: String, _ reason: String) throws {
        let sql = "SELECT id FROM commands WHERE cluster = ? AND state IN ('waiting', 'queued', 'delivered')"
        for row in try rows(sql, cluster) { try end(row["id"], .failed, error: reason) }
        changed.insert(.cluster(cluster))
        try advanceRollouts()
    }

    func end(_ id: String, _ state: CommandState, error: String?) throws {
        noteErased(try rows("SELECT type FROM commands WHERE id = ? AND payload IS NOT NULL", id))
        try run(
            """
            UPDATE commands SET state = ?, error = ?, ended_at = ?, payload = NULL, output = NULL, output_end = NULL
            WHERE id = ?
            """, state.rawValue, error, now.milliseconds, id)
        changed.insert(.commandEnded(id))
    }

    /// - Parameter rows: have the `type` of each payload that the transaction erases.
    func noteErased(_ rows: [Row]) {
        let confidential: [String] = [CommandType.deploy, .project, .plan].map(\.rawValue)
        if rows.contains(where: { confidential.contains($0["type"]) }) { hasErasedSecrets = true }
    }

    func commandView(_ row: Row) -> CommandView {
        var view = CommandView(
            id: row["id"], type: row["type"], agentId: row["cluster"], cluster: row["cluster_name"],
            state: CommandState(rawValue: row["state"]) ?? .failed)
        (view.stage, view.error) = (row["stage"], row["error"])
        (view.createdAt, view.expiresAt) = (row.time("created_at"), row.time("expires_at"))
        view.endedAt = row.time("ended_at")
        (view.output, view.outputEnd) = (row["output"], row["output_end"])
        return view
    }

    private func unknownCommand(_ id: String) -> Problem {
        Problem(.notFound, "command \(Validation.shown(id)) does not exist, or is no longer in the history")
    }
}

extension String {
    fileprivate func cut(to bytes: Int) -> String {
        utf8.count <= bytes ? self : String(utf8: utf8.prefix(bytes)) + "\n[truncated]"
    }
}
