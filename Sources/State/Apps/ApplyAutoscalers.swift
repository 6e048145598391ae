// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Services whose replicas follow what they use.
extension Applier {
    func putAutoscaler(_ change: PutAutoscaler) throws -> Applied.Outcome {
        let key = change.app
        guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
        guard let rule = change.rule else {
            try forgetFault(of: key, change.service)
            try db.run(
                "DELETE FROM autoscalers WHERE namespace = ? AND app = ? AND service = ?",
                [key.namespace, key.name, change.service])
            return .done(db.changesCount > 0 ? .changed : .unchanged)
        }
        guard let service = try serviceRows(key).first(where: { $0.name == change.service && !$0.removed }) else {
            return .refused(Problem(.notFound, "app `\(key)` has no service `\(change.service)`"))
        }
        if service.spec.isGlobal {
            return .refused(
                Problem(
                    .badRequest,
                    "cannot autoscale service `\(change.service)` of app `\(key)`: it is global and runs "
                        + "one task on every node",
                    hint: "deploy it with --mode replicated"))
        }
        try forgetUnusableRules(of: key)
        // It is of the command before.
        try forgetFault(of: key, change.service)
        try db.run(
            """
            INSERT INTO autoscalers VALUES (?, ?, ?, ?)
            ON CONFLICT (namespace, app, service) DO UPDATE SET rule = excluded.rule
            """,
            [
                key.namespace, key.name, change.service, String(decoding: try JSON.encodeExact(rule), as: UTF8.self),
            ])
        return .done(.changed)
    }

    func recordScalingFault(_ change: RecordScalingFault) throws -> Applied.Outcome {
        let present = try StateView(db: db).autoscalers(of: change.app).first { $0.service == change.service }
        // It may have ended meanwhile.
        guard let present, present.fault?.plain != change.reason?.plain else { return .done(.unchanged) }
        let (app, service) = (change.app, change.service)
        try forgetFault(of: app, service)
        if let reason = change.reason {
            let place: StatementArguments = [app.namespace, app.name, service]
            try db.run(
                """
                INSERT INTO autoscaler_faults (namespace, app, service, reason_code, reason_message, reason_hint)
                VALUES (?, ?, ?, ?, ?, ?)
                """, place + [reason.code.rawValue, reason.message, reason.hint])
            try store(
                reason.actions, in: "autoscaler_faults", where: "namespace = ? AND app = ? AND service = ?", place)
        }
        return .done(.changed)
    }

    /// The rule of a service that has left its app stays while a rollback can bring the service back.
    private func forgetUnusableRules(of app: ObjectKey) throws {
        let orphans = try db.rows(
            """
            SELECT service FROM autoscalers WHERE namespace = ?1 AND app = ?2
                AND service NOT IN (SELECT name FROM services WHERE namespace = ?1 AND app = ?2)
                AND service NOT IN (SELECT json_extract(j.value, '$.name') FROM releases r, json_each(r.services) j
                    WHERE r.namespace = ?1 AND r.app = ?2)
            ORDER BY service
            """, [app.namespace, app.name])
        for row in orphans { _ = try putAutoscaler(PutAutoscaler(app: app, service: row.text("service"), rule: nil)) }
    }

    private func forgetFault(of app: ObjectKey, _ service: String) throws {
        try db.run(
            "DELETE FROM autoscaler_faults WHERE namespace = ? AND app = ? AND service = ?",
            [app.namespace, app.name, service])
    }

    /// A deploy says what runs, and not how many of what follows its use.
    func keepScale(_ spec: inout AppSpec) throws {
        let rows = try StateView(db: db).autoscalers(of: spec.key)
        guard !rows.isEmpty else { return }
        let present = try serviceRows(spec.key)
        for index in spec.services.indices {
            // A declared rule belongs to the release that this one replaces.
            let manual = rows.first { $0.service == spec.services[index].name && $0.rule.declared != true }?.rule
            guard let rule = spec.services[index].automation?.autoscale ?? manual,
                let service = present.first(where: { $0.name == spec.services[index].name && !$0.removed })
            else { continue }
            // What is brought in is to be seen running: it wakes what sleeps.
            spec.services[index].replicas = min(max(service.replicas, rule.min, 1), rule.max)
        }
    }

    func forgetAutoscalers(of app: ObjectKey) throws {
        for table in ["autoscalers", "autoscaler_faults"] {
            try db.run("DELETE FROM \(table) WHERE namespace = ? AND app = ?", [app.namespace, app.name])
        }
    }
}
