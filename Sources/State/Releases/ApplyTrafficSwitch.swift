// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// All traffic of an app goes from the tasks of one release to those of the next, which run beside them.
public struct SwitchTraffic: Hashable, Codable, Sendable {
    public var app: ObjectKey
    /// The one that was judged.
    public var rollout: String

    public init(app: ObjectKey, rollout: String) {
        self.app = app
        self.rollout = rollout
    }
}

// Releases that run whole beside the one before.
extension Applier {
    /// Keeps traffic from the new tasks of services that want it so.
    /// - Parameter isWayBack: whether an earlier release comes again: nothing of it waits for the rest.
    func noteQuietGenerations(of key: ObjectKey, isWayBack: Bool) throws {
        let services = try serviceRows(key)
        guard !isWayBack, services.contains(where: { $0.spec.update?.mode == .blueGreen }),
            let rollout = try currentRollout(key), try guide(of: rollout)?.canary == nil
        else { return }
        let former = try StateView(db: db).formerServices(of: rollout, now: services)
        for service in services where !service.removed && service.spec.update?.mode == .blueGreen {
            guard let old = former[service.name], old.generation != service.generation else { continue }
            try hide(service.name, service.generation, of: key, until: nil)
        }
    }

    /// Another release begins: nobody goes back past it at once.
    func endKeeping(of key: ObjectKey) throws {
        try db.run(
            "UPDATE quiet_generations SET kept_until = ?3 WHERE namespace = ?1 AND app = ?2 AND kept_until > ?3",
            [key.namespace, key.name, now.milliseconds])
    }

    private func hide(_ service: String, _ generation: Int, of key: ObjectKey, until time: Timestamp?) throws {
        try db.run(
            "INSERT OR REPLACE INTO quiet_generations VALUES (?, ?, ?, ?, ?)",
            [key.namespace, key.name, service, generation, time?.milliseconds])
    }

    /// Whether a release has tasks that wait for their traffic.
    func hasComing(_ key: ObjectKey) throws -> Bool {
        let services = try serviceRows(key)
        return try StateView(db: db).quietGenerations(of: key).contains { quiet in
            quiet.keptUntil == nil
                && services.contains { $0.name == quiet.service && $0.generation == quiet.generation && !$0.removed }
        }
    }

    func switchTraffic(_ change: SwitchTraffic) throws -> Applied.Outcome {
        let key = change.app
        guard let rollout = try currentRollout(key),
            rollout.id == change.rollout,
            rollout.state == .running, !rollout.rollingBack, try hasComing(key)
        else { return .done(.unchanged) }
        let services = try serviceRows(key)
        let former = try StateView(db: db).formerServices(of: rollout, now: services)
        let rules = services.filter { !$0.removed }.compactMap(\.spec.update).filter { $0.mode == .blueGreen }
        let keep = rules.map { $0.keepOldMilliseconds ?? UpdateRules.keepOldStandard }.max() ?? 0
        try forgetQuietGenerations(of: key, present: true)
        // What the release leaves out goes with the others.
        for service in services where service.removed || service.spec.update?.mode == .blueGreen {
            let others = try db.rows(
                """
                SELECT DISTINCT generation FROM tasks WHERE namespace = ? AND app = ? AND service = ? AND goal = 'run'
                    AND (generation != ? OR ?) ORDER BY generation
                """, [key.namespace, key.name, service.name, service.generation, service.removed]
            ).map { $0.integer("generation") }
            for generation in others {
                let isFormer = former[service.name]?.generation == generation
                try hide(service.name, generation, of: key, until: isFormer ? now + keep : now)
            }
        }
        try noteProgress(rollout)
        try noteShown(key)
        try happened(
            .app, key, "switched",
            detail: "traffic switched to release \(rollout.release)")
        return .done(.changed)
    }

    /// - Parameter present: only those that services have now, which are to get traffic; else all.
    func forgetQuietGenerations(of key: ObjectKey, present: Bool = false) throws {
        let condition =
            present
            ? """
            AND EXISTS (SELECT 1 FROM services s WHERE s.namespace = quiet_generations.namespace
                AND s.app = quiet_generations.app AND s.name = quiet_generations.service
                AND s.generation = quiet_generations.generation AND s.removed = 0)
            """ : ""
        try db.run(
            "DELETE FROM quiet_generations WHERE namespace = ? AND app = ? \(condition)", [key.namespace, key.name])
    }

    /// Those whose last task has gone.
    func forgetEndedGenerations(of key: ObjectKey) throws {
        try db.run(
            """
            DELETE FROM quiet_generations WHERE namespace = ? AND app = ?
                AND NOT EXISTS (SELECT 1 FROM tasks t WHERE t.namespace = quiet_generations.namespace
                    AND t.app = quiet_generations.app AND t.service = quiet_generations.service
                    AND t.generation = quiet_generations.generation)
                AND NOT EXISTS (SELECT 1 FROM services s WHERE s.namespace = quiet_generations.namespace
                    AND s.app = quiet_generations.app AND s.name = quiet_generations.service
                    AND s.generation = quiet_generations.generation)
            """, [key.namespace, key.name])
    }

    // MARK: - Back at once

    /// The release whose tasks run on beside those of the present one, and answer; nil when it is over.
    func keptRelease(of key: ObjectKey) throws -> Int? {
        guard let last = try currentRollout(key), last.state == .succeeded, let release = last.previousRelease else {
            return nil
        }
        let kept = try StateView(db: db).quietGenerations(of: key).filter { $0.keptUntil.map { $0 > now } ?? false }
        guard !kept.isEmpty else { return nil }
        let services = try releaseServices(key, release)
        for quiet in kept {
            let answering = try db.row(
                """
                SELECT 1 FROM tasks WHERE namespace = ? AND app = ? AND service = ? AND generation = ?
                    AND goal = 'run' AND ready = 1 AND node IN (SELECT id FROM nodes WHERE liveness = 'ready')
                LIMIT 1
                """, [key.namespace, key.name, quiet.service, quiet.generation])
            guard answering != nil,
                services.contains(where: { $0.name == quiet.service && $0.generation == quiet.generation })
            else { return nil }
        }
        return release
    }

    /// Gives all traffic back to the tasks that were kept; those of the present release end. It is a new release all the same.
    func switchBack(_ app: AppRow, to release: Int) throws -> Applied.Outcome {
        let key = app.key, last = try currentRollout(key), present = try serviceRows(key)
        _ = try forgetStop(of: key)
        try touchApp(key, release: app.release + 1)
        // As many as are needed now.
        let replicas = Dictionary(
            present.filter { !$0.removed && !$0.spec.isGlobal }.map { ($0.name, $0.replicas) },
            uniquingKeysWith: { first, _ in first })
        let notes = try goBack(key, to: release, replicas: replicas)
        for service in try serviceRows(key) {
            guard let left = present.first(where: { $0.name == service.name && !$0.removed }),
                service.removed || left.generation != service.generation
            else { continue }
            try hide(service.name, left.generation, of: key, until: now)
        }
        let id = try beginRollout(
            key, release: app.release + 1, deadline: last?.progressDeadlineMilliseconds ?? 120_000, previous: last,
            isWhole: true)
        try db.run(
            "INSERT INTO release_notes VALUES (?, ?, ?, ?, NULL)", [key.namespace, key.name, app.release + 1, release])
        try restoreOwnFiles(of: key)
        try updateVolumeUsers(key)
        touched.apps.insert(key)
        let words =
            ["traffic switched back to release \(release)"]
            + notes
        try happened(.app, key, "switched_back", detail: words.joined(separator: "; "))
        return .done(.rollout(id: id, created: false))
    }
}
