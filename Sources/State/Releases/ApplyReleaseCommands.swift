// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The command before a release has ended well: what it is for may begin.
public struct PassReleaseCommand: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var service: String
    /// Which ran it.
    public var task: TaskID

    public init(app: ObjectKey, service: String, task: TaskID) {
        self.app = app
        self.service = service
        self.task = task
    }
}

// Commands that run before a release.
extension Applier {
    /// Says which commands a release has to run: those of services that it gives new tasks, and those that never ended well.
    /// - Parameters:
    ///   - old: services as they were.
    ///   - isWayBack: whether an earlier release comes again, which had its commands.
    func noteReleaseCommands(of key: ObjectKey, after old: [ServiceRow], isWayBack: Bool) throws {
        let open = try StateView(db: db).openCommands(of: key)
        try forgetReleaseCommands(of: key)
        guard !isWayBack else { return }
        for service in try serviceRows(key) where !service.removed && service.spec.beforeRelease != nil {
            let before = old.first { $0.name == service.name && !$0.removed }
            guard open.contains(service.name) || before?.generation != service.generation else { continue }
            try db.run(
                "INSERT INTO release_commands VALUES (?, ?, ?, ?)",
                [key.namespace, key.name, service.name, now.milliseconds])
        }
    }

    func forgetReleaseCommands(of key: ObjectKey) throws {
        try db.run("DELETE FROM release_commands WHERE namespace = ? AND app = ?", [key.namespace, key.name])
    }

    func passReleaseCommand(_ change: PassReleaseCommand) throws -> Applied.Outcome {
        guard let rollout = try currentRollout(change.app),
            rollout.state == .running, let task = try taskHead(change.task), task.app == change.app,
            task.service == ReleaseCommand.taskName(of: change.service), task.goal == .run,
            task.status.state == .stopped,
            try serviceRows(change.app).contains(where: {
                $0.name == change.service && $0.generation == task.generation
            })
        else { return .done(.unchanged) }
        try db.run(
            "DELETE FROM release_commands WHERE namespace = ? AND app = ? AND service = ?",
            [change.app.namespace, change.app.name, change.service])
        guard db.changesCount > 0 else { return .done(.unchanged) }
        try noteProgress(rollout)
        try noteShown(change.app)
        try happened(
            .app, change.app, "prepared",
            detail: "release \(rollout.release): the --before-release command of service "
                + "`\(change.service)` succeeded")
        return .done(.changed)
    }

    /// What the task of a command is made from. Nil unless it may begin now: once for a release, and never beside another one,
    /// whoever asks and however often.
    func releaseTask(for task: NewTask, of service: ServiceRow, _ app: AppRow) throws -> (ServiceRow, Int)? {
        guard let row = service.releaseTask, !service.removed, service.generation == task.generation,
            try StateView(db: db).openCommands(of: app.key).contains(service.name),
            let rollout = try currentRollout(app.key), rollout.state == .running, !rollout.rollingBack,
            try db.row(
                """
                SELECT 1 FROM tasks WHERE namespace = ? AND app = ? AND service = ?
                    AND (state NOT IN ('stopped', 'failed') OR goal = 'run' AND generation = ?)
                """, [app.key.namespace, app.key.name, row.name, row.generation]) == nil
        else { return nil }
        try db.run(
            "INSERT INTO specs VALUES (?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
            [app.key.namespace, app.key.name, row.name, row.generation, try encodeText(row.spec)])
        return (row, app.release)
    }

    /// What is shown of an app changes, its version does not.
    func noteShown(_ key: ObjectKey) throws {
        if let app = try appRow(key) { note(.app, key.namespace, key.name, .updated, version: app.version) }
        touched.apps.insert(key)
    }
}
