// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// How releases come in: a rollout begins, ends, and goes back where it failed.
extension Applier {
    static let rolloutsKept = 10
    /// So long a task has run without ending that did not get well in time.
    private static let provedMilliseconds: Int64 = 10_000

    func currentRollout(_ key: ObjectKey) throws -> RolloutRow? {
        try db.row(
            "SELECT * FROM rollouts WHERE namespace = ? AND app = ? ORDER BY sequence DESC LIMIT 1",
            [key.namespace, key.name]
        ).map(RolloutRow.init)
    }

    /// A new rollout ends the one before it.
    /// - Parameters:
    ///   - id: where one command begins several.
    ///   - canary: nil for that of the one before, where it is out still.
    ///   - isWhole: whether all replicas get the release at once all the same.
    func beginRollout(
        _ key: ObjectKey, release: Int, deadline: Int64, previous: RolloutRow?, id: String? = nil,
        canary: CanaryShare? = nil, isWhole: Bool = false
    ) throws -> String {
        let canary = try canary ?? (isWhole ? nil : inheritedCanary(from: previous))
        try forgetGuide(of: key)
        try endKeeping(of: key)
        if let previous, previous.state == .running {
            try db.run(
                "UPDATE rollouts SET state = ?, ended_at = ? WHERE id = ?",
                [RolloutView.State.superseded.rawValue, now.milliseconds, previous.id])
        }
        if let previous { try acceptLate(previous) }
        let good = try lastGoodRelease(key, before: release)
        let id = id ?? "deploy-\(index)"
        try db.run(
            """
            INSERT INTO rollouts (id, namespace, app, release, previous_release, state, rolling_back,
                progress_deadline_ms, progress_at, started_at, sequence)
            VALUES (?, ?, ?, ?, ?, ?, 0, ?, ?, ?, ?)
            """,
            [
                id, key.namespace, key.name, release, good, RolloutView.State.running.rawValue, deadline,
                now.milliseconds, now.milliseconds, version,
            ])
        try setCanary(canary, of: key, rollout: id)
        try db.run(
            """
            DELETE FROM rollouts WHERE namespace = ? AND app = ? AND id NOT IN (
                SELECT id FROM rollouts WHERE namespace = ? AND app = ? ORDER BY sequence DESC LIMIT ?)
                AND (release IS NOT ? OR state NOT IN ('succeeded', 'rolled_back'))
            """,
            [key.namespace, key.name, key.namespace, key.name, Self.rolloutsKept, good])
        return id
    }

    /// A first release that took longer to get well than it was given, and has been well for a while, has worked after
    /// all: the next one has something to go back to, and does not end as a mixture of both.
    private func acceptLate(_ rollout: RolloutRow) throws {
        guard rollout.state == .failed,
            try lastGoodRelease(rollout.app, before: rollout.release + 1) == nil
        else { return }
        let services = try releaseServices(rollout.app, rollout.release)
        guard !services.isEmpty, try services.allSatisfy({ try isProved($0, of: rollout.app) }) else { return }
        try db.run(
            """
            UPDATE rollouts SET state = ?, reason_code = NULL, reason_message = NULL, reason_hint = NULL,
                reason_cause = NULL, reason_subject = NULL, failed_task = NULL WHERE id = ?
            """, [RolloutView.State.succeeded.rawValue, rollout.id])
        try store(nil, in: "rollouts", where: "id = ?", [rollout.id])
    }

    /// As many of its tasks as it wants answer, and what begins again and again has not run for so long.
    private func isProved(_ service: ReleaseService, of key: ObjectKey) throws -> Bool {
        let tasks = try db.rows(
            """
            SELECT ready, started_at FROM tasks
            WHERE namespace = ? AND app = ? AND service = ? AND generation = ? AND goal = 'run' ORDER BY id
            """, [key.namespace, key.name, service.name, service.generation])
        return tasks.count >= (service.spec.isGlobal ? 1 : service.replicas)
            && tasks.allSatisfy { task in
                task.integer("ready") != 0
                    && task.optionalTime("started_at").map { now - $0 >= Self.provedMilliseconds } ?? false
            }
    }

    func endRollout(_ change: EndRollout) throws -> Applied.Outcome {
        guard let rollout = try db.row("SELECT * FROM rollouts WHERE id = ?", [change.id]).map(RolloutRow.init),
            rollout.state == .running
        else { return .done(.unchanged) }
        touched.apps.insert(rollout.app)
        try forgetGuide(of: rollout.app)
        // What it shows changes, its version does not: a condition on the spec must not fail because a rollout ended.
        if let app = try appRow(rollout.app) {
            note(.app, app.key.namespace, app.key.name, .updated, version: app.version)
        }
        func end(_ state: RolloutView.State) throws {
            try db.run(
                "UPDATE rollouts SET state = ?, ended_at = ? WHERE id = ?",
                [state.rawValue, now.milliseconds, rollout.id])
        }
        switch change.outcome {
        case .succeeded:
            try end(.succeeded)
            try endAliases(of: rollout.app)
            try forgetUnusedFiles(of: rollout.app)
            try happened(.app, rollout.app, "released", detail: "release \(rollout.release)")
        case .rolledBack:
            try end(.rolledBack)
            try happened(.app, rollout.app, "rolled_back", detail: rollout.reason?.message)
            try releaseReplacedSecrets(after: rollout)
        // Going back failed too; the first cause stays.
        case .failed where rollout.rollingBack: try end(.failed)
        case .failed(var reason, let task):
            if rollout.previousRelease != nil { try noteGivenUp(rollout) }
            let failed: String? = try task.flatMap(taskHead)?.service
            let notes = try rollout.previousRelease.map { try goBack(rollout.app, to: $0, failed: failed) } ?? []
            // The release of `secret set` or `config set` has the app's name in its id. The value that was set stays.
            if rollout.previousRelease != nil, rollout.deployIndex != nil { try restoreOwnFiles(of: rollout.app) }
            reason.message = ([reason.message] + notes).joined(separator: "; ")
            try db.run(
                """
                UPDATE rollouts SET reason_code = ?, reason_message = ?, reason_hint = ?, reason_cause = ?,
                    reason_subject = ?, failed_task = ?, rolling_back = ?, progress_at = ? WHERE id = ?
                """,
                [
                    reason.code.rawValue, reason.message, reason.hint, reason.cause?.rawValue, reason.subject,
                    task?.raw, rollout.previousRelease != nil,
                    now.milliseconds, rollout.id,
                ])
            try store(reason.actions, in: "rollouts", where: "id = ?", [rollout.id])
            if rollout.previousRelease == nil { try end(.failed) }
            try happened(
                .app, rollout.app, rollout.previousRelease == nil ? "failed" : "going_back", detail: reason.message)
        }
        try forgetRemovedServices(rollout.app)
        try updateVolumeUsers(rollout.app)
        return .done(.changed)
    }

    /// Gives the services the generations of an earlier release; its tasks that still run simply stay.
    /// - Parameter replicas: how many services are to have now; those that are not named have what they had then.
    /// - Parameter failed: the service that made the release fail.
    /// - Returns: what could not be had again, for people.
    func goBack(
        _ key: ObjectKey, to release: Int, replicas: [String: Int] = [:], failed: String? = nil
    ) throws -> [String] {
        var wanted = try releaseServices(key, release)
        var notes: [String] = []
        if let target = try StateView(db: db).releases(of: key, number: release).first {
            wanted = try wanted.map { old in
                guard let kept = try newerDatabase(than: old.spec, in: target, of: key, failed: failed) else {
                    return old
                }
                notes.append(kept.spec.keptImageText)
                return kept
            }
        }
        for index in wanted.indices {
            guard let count = replicas[wanted[index].name], !wanted[index].spec.isGlobal else { continue }
            (wanted[index].replicas, wanted[index].spec.replicas) = (count, count)
        }
        let current = try serviceRows(key)
        for service in current where !wanted.contains(where: { $0.name == service.name }) {
            try markRemoved(key, service.name)
        }
        var restored: [ServiceSpec] = wanted.map(\.spec)
        notes += try StateView(db: db).keepAccess(in: &restored, of: key)
        let (specs, lost) = try publishPorts(key, restored, before: current)
        notes += lost.map {
            "port \($0.hostPort ?? 0)/\($0.protocol.rawValue) now belongs to another app and is "
                + "no longer published"
        }
        for (service, spec) in zip(wanted, specs) {
            let previous = current.first { $0.name == service.name }
            if let problem = try putService(key, spec, generation: service.generation, previous: previous) {
                notes.append(problem.detail)
            }
            try takeFinished(of: service.name, service.generation, key)
        }
        try markRoutes(of: key)
        // It had its commands, and what runs of it has the traffic from here on.
        try forgetReleaseCommands(of: key)
        try forgetQuietGenerations(of: key, present: true)
        try touchApp(key)
        if let app = try appRow(key) { try recordRelease(key, release: app.release) }
        return notes
    }
}
