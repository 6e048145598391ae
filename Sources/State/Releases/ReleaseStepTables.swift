// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Tasks of one generation of a service that run beside others and get no traffic.
public struct QuietGeneration: Hashable, Sendable {
    public var service: String
    public var generation: Int
    /// They have had the traffic, and run on until then, to go back to; nil for those that have yet to get it.
    public var keptUntil: Timestamp?
}

/// What a release has yet to do before it is asked anything.
enum ReleaseStepTables {
    static let statements = """
        -- Services that wait for their `before_release` command.
        CREATE TABLE IF NOT EXISTS release_commands (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            since INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, service)
        ) STRICT, WITHOUT ROWID;

        -- Blue-green tasks without traffic. Only the old ones have `kept_until`.
        CREATE TABLE IF NOT EXISTS quiet_generations (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            generation INTEGER NOT NULL,
            kept_until INTEGER,
            PRIMARY KEY (namespace, app, service, generation)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("release_commands", "namespace, app, service"), ("quiet_generations", "namespace, app, service, generation"),
    ]
}

extension StateView {
    /// Services whose release waits for a command to end well.
    public func openCommands(of app: ObjectKey) throws -> Set<String> {
        return Set(
            try db.rows(
                "SELECT service FROM release_commands WHERE namespace = ? AND app = ?", [app.namespace, app.name]
            ).map { $0.text("service") })
    }

    public func quietGenerations(of app: ObjectKey) throws -> [QuietGeneration] {
        return try db.rows(
            "SELECT * FROM quiet_generations WHERE namespace = ? AND app = ? ORDER BY service, generation",
            [app.namespace, app.name]
        ).map {
            QuietGeneration(
                service: $0.text("service"), generation: $0.integer("generation"),
                keptUntil: $0.optionalTime("kept_until"))
        }
    }
}

extension ServiceRow {
    /// Its command before a release, as a service of one task. Nil without one.
    public var releaseTask: ServiceRow? {
        guard let spec = spec.releaseTask else { return nil }
        var row = self
        (row.name, row.replicas, row.vip, row.spec) = (ReleaseCommand.taskName(of: name), 1, nil, spec)
        return row
    }
}
