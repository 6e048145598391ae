// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Apps that are stopped and started again.
extension Applier {
    /// - Returns: whether it was stopped, or a service of it.
    func forgetStop(of key: ObjectKey) throws -> Bool {
        try db.run("DELETE FROM stopped_apps WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        let wasStopped = db.changesCount > 0
        return try forgetStoppedServices(of: key) || wasStopped
    }

    /// The definition stays, with addresses, ports and volumes; what places tasks sees that none are wanted.
    func stopApp(_ change: AppChange) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if let outcome = try changeRun(.stop, change, of: app) { return outcome }
        if let problem = try refusal(ofChanging: key) { return .refused(problem) }
        guard try StateView(db: db).stopTime(of: key) == nil else { return .done(.unchanged) }
        try db.run("INSERT INTO stopped_apps VALUES (?, ?, ?)", [key.namespace, key.name, now.milliseconds])
        if let rollout = try currentRollout(key), rollout.state == .running {
            // What it was going back to is known to work. What it was bringing is not: the next start finds out.
            let state: RolloutView.State = rollout.rollingBack ? .rolledBack : .superseded
            try db.run(
                "UPDATE rollouts SET state = ?, ended_at = ? WHERE id = ?",
                [state.rawValue, now.milliseconds, rollout.id])
            try forgetRemovedServices(key)
            try updateVolumeUsers(key)
        }
        try touchApp(key)
        touched.apps.insert(key)
        return .done(.changed)
    }

    /// A release that has worked simply runs again. One that nobody knows to work is rolled out again, so that it is given up
    /// for the one before when it does not.
    func startApp(_ change: AppChange) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if let outcome = try changeRun(.start, change, of: app) { return outcome }
        guard try forgetStop(of: key) else { return .done(.unchanged) }
        try touchApp(key)
        touched.apps.insert(key)
        guard let last = try currentRollout(key), last.state == .superseded || last.state == .failed else {
            return .done(.changed)
        }
        // Many attempts at one release must not push out what is known of the others.
        try db.run(
            """
            DELETE FROM rollouts WHERE namespace = ? AND app = ? AND release = ? AND id != ?
                AND state IN ('superseded', 'failed')
            """, [key.namespace, key.name, app.release, last.id])
        let guide = try guide(of: last)
        let id = try beginRollout(
            key, release: app.release, deadline: last.progressDeadlineMilliseconds, previous: last)
        try carry(guide, to: id)
        try updateVolumeUsers(key)
        return .done(.rollout(id: id, created: false))
    }
}
