// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The rows of one app that every look at it needs.
public struct AppFacts: Hashable, Sendable {
    public var app: AppRow
    /// By name; also those leaving the app.
    public var services: [ServiceRow]
    /// Oldest first.
    public var tasks: [TaskRow]
    /// The last one.
    public var rollout: RolloutRow?
    public var isStopped = false
    public var stoppedServices: Set<String> = []
    /// Services whose release waits for a command to end well.
    public var openCommands: Set<String> = []
    public var quiet: [QuietGeneration] = []
    /// The job whose copies its tasks are; nil for an app.
    public var job: JobRow?
}

extension StateView {
    public func facts(of key: ObjectKey) throws -> AppFacts? {
        guard let app = try app(key) else { return nil }
        return AppFacts(
            app: app, services: try services(of: key), tasks: try tasks(app: key), rollout: try rollout(app: key),
            isStopped: try stopTime(of: key) != nil, stoppedServices: try stoppedServices(of: key),
            openCommands: try openCommands(of: key), quiet: try quietGenerations(of: key), job: try job(key))
    }

    /// Of all apps but those of jobs, by namespace and name: a few queries for all of them, not ten for each.
    public func facts(namespace: String? = nil) throws -> [AppFacts] {
        let jobs = try jobKeys(namespace: namespace)
        let services = Dictionary(grouping: try services(namespace: namespace), by: \.app)
        let tasks = Dictionary(grouping: try tasks(namespace: namespace, ofJobs: false), by: \.app)
        // SQLite takes the other columns from the row that has the greatest.
        let rollouts = try db.rows(
            """
            SELECT *, max(sequence) FROM rollouts WHERE \(equalsUnlessNull("namespace")) GROUP BY namespace, app
            """, [namespace]
        ).map(RolloutRow.init)
        let lastRollouts = Dictionary(rollouts.map { ($0.app, $0) }, uniquingKeysWith: { $1 })
        var all = try apps(namespace: namespace).filter { !jobs.contains($0.key) }.map { app in
            AppFacts(
                app: app, services: services[app.key] ?? [], tasks: tasks[app.key] ?? [],
                rollout: lastRollouts[app.key])
        }
        let places = Dictionary(all.indices.map { (all[$0].app.key, $0) }, uniquingKeysWith: { $1 })
        // Few apps have any of these.
        for table in ["stopped_apps", "stopped_services", "release_commands", "quiet_generations"] {
            for row in try db.rows("SELECT DISTINCT namespace, app FROM \(table)") {
                let key = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
                guard let place = places[key] else { continue }
                switch table {
                case "stopped_apps": all[place].isStopped = true
                case "stopped_services": all[place].stoppedServices = try stoppedServices(of: key)
                case "release_commands": all[place].openCommands = try openCommands(of: key)
                default: all[place].quiet = try quietGenerations(of: key)
                }
            }
        }
        return all
    }
}
