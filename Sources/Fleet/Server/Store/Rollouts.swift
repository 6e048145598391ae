// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
internal import GRDB
internal import Model

extension HubTransaction {
    private static let runningRolloutsMax = 100
    private static let endedRolloutsMax = 100
    private static let selectRollouts = """
        SELECT id, type, app, state, created_at, (SELECT count(*) FROM commands WHERE rollout = r.id) AS total,
            (SELECT count(*) FROM commands WHERE rollout = r.id AND state = 'succeeded') AS succeeded,
            (SELECT cluster_name || ': ' || coalesce(error, state) FROM commands
                WHERE rollout = r.id AND state IN ('failed', 'expired') ORDER BY number LIMIT 1) AS error
        FROM rollouts r
        """

    /// Stores a command for every cluster. Each waits for its stage, and keeps its id whatever happens to the hub.
    package func createRollout(_ request: FleetRolloutRequest) throws -> FleetRollout {
        let (app, id, command) = (try request.validate(), randomText(bytes: 6), request.command)
        var seen: Set<String> = []
        let targets = try request.clusters.map { try recipient($0, of: command.type) }.filter {
            seen.insert($0.id).inserted
        }
        guard !targets.isEmpty else { throw Problem(.invalidSpec, "a rollout needs at least one cluster") }
        try requireNoRollout(of: app, on: seen)
        try requireFewer(
            rows("SELECT count(*) FROM rollouts WHERE state = 'running'"), than: Self.runningRolloutsMax,
            "running rollouts", hint: "wait for a rollout to end, or cancel one")
        try run(
            """
            INSERT INTO rollouts (id, type, app, state, created_at, timeout_seconds, delay_seconds, payload)
            VALUES (?, ?, ?, 'running', ?, ?, ?, ?)
            """, id, command.type, app, now.milliseconds, command.timeoutSeconds ?? Self.defaultTimeoutSeconds,
            request.delaySeconds ?? 0, Data((command.payload ?? [:]).jsonText.utf8))
        for (position, target) in targets.enumerated() {
            try run(
                """
                INSERT INTO commands (id, type, cluster, cluster_name, rollout, stage, state)
                VALUES (?, ?, ?, ?, ?, ?, 'waiting')
                """, "\(id)-\(randomText(bytes: 6))", command.type, target.id, target.name, id,
                request.stage(at: position))
        }
        try run(
            """
            DELETE FROM rollouts WHERE number IN
                (SELECT number FROM rollouts WHERE state != 'running' ORDER BY ended_at DESC LIMIT -1 OFFSET ?)
            """, Self.endedRolloutsMax)
        try advanceRollouts()
        return try rollout(id)
    }

    /// Two rollouts of an app could reach their clusters in different orders and leave different releases behind.
    private func requireNoRollout(of app: String, on clusters: Set<String>) throws {
        let running = try rows(
            """
            SELECT r.id, cluster, cluster_name FROM rollouts r CROSS JOIN commands c ON c.rollout = r.id
            WHERE r.state = 'running' AND app = ?
            """, app)
        guard let row = running.first(where: { clusters.contains($0["cluster"]) }) else { return }
        let (id, name): (String, String) = (row["id"], row["cluster_name"])
        throw Problem(
            .conflict, "rollout \(id) is already changing \(app) on cluster \(Validation.shown(name))",
            hint: "wait for it, or run `hivemind-fleet rollout cancel \(id)`")
    }

    /// Newest first.
    package func rollouts() throws -> [FleetRollout] {
        try rows(Self.selectRollouts + " ORDER BY number DESC").map(rolloutView)
    }

    package func rollout(_ id: String) throws -> FleetRollout {
        guard var view = try rows(Self.selectRollouts + " WHERE id = ?", id).first.map(rolloutView) else {
            throw Problem(
                .notFound, "rollout \(Validation.shown(id)) does not exist",
                hint: "list the rollouts with `hivemind-fleet rollout ls`")
        }
        view.steps = try rows("SELECT \(Self.commandColumns) FROM commands WHERE rollout = ? ORDER BY number", id)
            .map(commandView)
        return view
    }

    /// Commands that were already delivered stay open until they have a result or expire.
    package func cancelRollout(_ id: String) throws -> FleetRollout {
        let state = try rollout(id).state
        guard state == .running || state == .cancelled else {
            throw Problem(.conflict, "rollout \(id) has already \(state.rawValue)")
        }
        try skipRest(of: id)
        try endRollout(id, .cancelled)
        try erasePayloads()
        return try rollout(id)
    }

    func advanceRollouts() throws {
        for row in try rows("SELECT id, timeout_seconds, delay_seconds FROM rollouts WHERE state = 'running'") {
            while try advance(row["id"], timeoutSeconds: row["timeout_seconds"], delaySeconds: row["delay_seconds"]) {}
        }
        try erasePayloads()
    }

    /// A payload can contain secrets, so the history does not keep it. A delivered command may still be offered again.
    private func erasePayloads() throws {
        let erased: [Row] = try rows(
            """
            UPDATE rollouts SET payload = NULL WHERE state != 'running' AND payload IS NOT NULL
                AND NOT EXISTS (SELECT 1 FROM commands WHERE rollout = rollouts.id AND state = 'delivered')
            RETURNING type
            """)
        noteErased(erased)
    }

    /// - Returns: whether another step may follow immediately.
    private func advance(_ id: String, timeoutSeconds: Int, delaySeconds: Int) throws -> Bool {
        switch RolloutPlan.next(try progress(of: id), delaySeconds: delaySeconds, now: now) {
        case .wait: break
        case .end(let state): try endRollout(id, state)
        case .skipRest:
            try skipRest(of: id)
            return true
        case .start(let stage):
            let started = try rows(
                """
                UPDATE commands SET state = 'queued', created_at = ?1, expires_at = ?1 + 1000 * ?2
                WHERE rollout = ?3 AND state = 'waiting' AND stage = ?4 RETURNING cluster
                """, now.milliseconds, timeoutSeconds, id, stage)
            for row in started { changed.insert(.cluster(row["cluster"])) }
        }
        return false
    }

    /// Uses only index lookups, because it runs after every result of a rollout with any number of clusters.
    private func progress(of id: String) throws -> RolloutPlan.Progress {
        let states = try rows(
            """
            SELECT column1 FROM (VALUES ('waiting'), ('queued'), ('delivered'), ('failed'), ('expired'))
            WHERE EXISTS (SELECT 1 FROM commands WHERE rollout = ? AND state = column1)
            """, id)
        let marks = try rows(
            """
            SELECT (SELECT min(stage) FROM commands WHERE rollout = ?1 AND state = 'waiting') AS stage,
                (SELECT ended_at FROM commands WHERE rollout = ?1 AND state = 'succeeded'
                    ORDER BY stage DESC, ended_at DESC LIMIT 1) AS ended
            """, id)[0]
        return RolloutPlan.Progress(
            states: Set(states.compactMap { CommandState(rawValue: $0[0]) }), nextStage: marks["stage"],
            lastSuccessAt: marks.time("ended"))
    }

    private func skipRest(of id: String) throws {
        for row in try rows("SELECT id FROM commands WHERE rollout = ? AND state IN ('waiting', 'queued')", id) {
            try end(row["id"], .skipped, error: nil)
        }
    }

    private func endRollout(_ id: String, _ state: FleetRolloutState) throws {
        try run("UPDATE rollouts SET state = ?, ended_at = ? WHERE id = ?", state.rawValue, now.milliseconds, id)
        changed.insert(.rolloutEnded(id))
    }

    private func rolloutView(_ row: Row) -> FleetRollout {
        var view = FleetRollout(
            id: row["id"], type: row["type"], app: row["app"],
            state: FleetRolloutState(rawValue: row["state"]) ?? .failed,
            createdAt: Timestamp(milliseconds: row["created_at"]))
        (view.succeeded, view.total) = (row["succeeded"], row["total"])
        view.error = row["error"]
        return view
    }
}
