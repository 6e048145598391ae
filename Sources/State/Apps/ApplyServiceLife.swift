// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// One service of an app that is stopped, started or restarted; the others go on.
public struct ChangeService: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var service: String
    public var action: ServiceAction

    public init(app: ObjectKey, service: String, action: ServiceAction) {
        self.app = app
        self.service = service
        self.action = action
    }
}

enum StoppedServices {
    static let statements = """
        CREATE TABLE IF NOT EXISTS stopped_services (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            since INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, service)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("stopped_services", "namespace, app, service")]
}

extension Applier {
    func changeService(_ change: ChangeService) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        if let problem = try refusal(ofChanging: key) { return .refused(problem) }
        let names = try serviceRows(key).filter { !$0.removed }.map(\.name)
        guard names.contains(change.service) else {
            return .refused(
                Problem(
                    .notFound, "app `\(key)` has no service `\(change.service)`",
                    hint: "use one of its services: \(names.joined(separator: ", "))"))
        }
        let isStopped = try StateView(db: db).stopTime(of: key) != nil
        switch change.action {
        case .stop: return isStopped ? .done(.unchanged) : try stop(change.service, of: names, in: key)
        case .start where isStopped, .restart where isStopped:
            // The app runs again, and all but this one are as they were.
            let outcome = try startApp(AppChange(app: key))
            for name in names where name != change.service { try noteStop(of: name, in: key) }
            return outcome
        case .start:
            guard try forgetStoppedService(change.service, of: key) else { return .done(.unchanged) }
            return try noteChange(of: change.service, in: key)
        case .restart: return try restartApp(AppChange(app: key), only: change.service)
        }
    }

    /// An app of which nothing runs is a stopped app.
    private func stop(_ service: String, of names: [String], in key: ObjectKey) throws -> Applied.Outcome {
        var stopped = try StateView(db: db).stoppedServices(of: key)
        guard stopped.insert(service).inserted else { return .done(.unchanged) }
        guard !stopped.isSuperset(of: names) else {
            _ = try forgetStoppedServices(of: key)
            return try stopApp(AppChange(app: key))
        }
        try noteStop(of: service, in: key)
        return try noteChange(of: service, in: key)
    }

    private func noteChange(of service: String, in key: ObjectKey) throws -> Applied.Outcome {
        try touchApp(key)
        noteService(key, service, .updated)
        touched.apps.insert(key)
        return .done(.changed)
    }

    private func noteStop(of service: String, in key: ObjectKey) throws {
        try db.run(
            "INSERT INTO stopped_services VALUES (?, ?, ?, ?)",
            [key.namespace, key.name, service, now.milliseconds])
    }

    /// - Returns: whether it was stopped.
    @discardableResult
    func forgetStoppedService(_ service: String, of key: ObjectKey) throws -> Bool {
        try db.run(
            "DELETE FROM stopped_services WHERE namespace = ? AND app = ? AND service = ?",
            [key.namespace, key.name, service])
        return db.changesCount > 0
    }

    /// - Returns: whether there were any.
    func forgetStoppedServices(of key: ObjectKey) throws -> Bool {
        try db.run("DELETE FROM stopped_services WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        return db.changesCount > 0
    }
}

extension StateView {
    /// Services that are not to run while their app does.
    public func stoppedServices(of key: ObjectKey) throws -> Set<String> { Set(try serviceStopTimes(of: key).keys) }

    /// When they were stopped, by name.
    public func serviceStopTimes(of key: ObjectKey) throws -> [String: Timestamp] {
        let rows = try db.rows(
            "SELECT service, since FROM stopped_services WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        var times: [String: Timestamp] = [:]
        for row in rows { times[row.text("service")] = row.time("since") }
        return times
    }
}
