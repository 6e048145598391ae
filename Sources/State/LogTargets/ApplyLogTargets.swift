// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Where lines of containers are sent.
extension Applier {
    /// Each has a connection and lines of its own on every node.
    static let logTargetsMax = 20

    func putLogTarget(_ target: LogTargetRow) throws -> Applied.Outcome {
        let known = try StateView(db: db).logTargets()
        let isNew = !known.contains { $0.name == target.name }
        guard !isNew || known.count < Self.logTargetsMax else {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(known.count) log targets reached", hint: "hivemind log-target rm NAME"))
        }
        try db.run(
            """
            INSERT INTO log_targets VALUES (?, ?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (name) DO UPDATE SET kind = excluded.kind, host = excluded.host, sealed = excluded.sealed,
                apps = excluded.apps, namespaces = excluded.namespaces, traces = excluded.traces
            """,
            [
                target.name, target.kind.rawValue, target.host, target.sealed, target.apps.joined(separator: " "),
                target.namespaces.joined(separator: " "), now.milliseconds, target.isForTraces,
            ])
        return .done(isNew ? .created : .changed)
    }

    func removeLogTarget(_ change: LogTargetChange) throws -> Applied.Outcome {
        try db.run("DELETE FROM log_targets WHERE name = ?", [change.name])
        guard db.changesCount > 0 else {
            return .refused(
                Problem(
                    .notFound, "no log target \(Validation.shown(change.name))",
                    hint: "run `hivemind log-target ls` to list the log targets"))
        }
        try deleteRecords(ownedBy: .logTarget(change.name))
        return .done(.changed)
    }
}
