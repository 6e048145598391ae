// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

// Queries for `ServiceAutomation`. They search the JSON text, so that apps without declarations are not decoded.
extension StateView {
    /// The services with declarations in the last successful release of each app, oldest app first.
    /// A failed first release keeps running and may store data, so its backups and standbys count.
    public func declaringServices(namespace: String? = nil) throws -> [(app: ObjectKey, service: ServiceSpec)] {
        let rows: [Row] = try db.rows(
            """
            SELECT a.namespace, a.name, e.services, r.state FROM apps a CROSS JOIN rollouts r CROSS JOIN releases e
            WHERE a.deleting = 0 AND \(equalsUnlessNull("a.namespace"))
                AND r.id = (
                    SELECT o.id FROM rollouts o WHERE o.namespace = a.namespace AND o.app = a.name
                        AND o.state IN ('succeeded', 'rolled_back', 'failed')
                    ORDER BY o.state = 'failed', o.release DESC LIMIT 1)
                AND e.namespace = a.namespace AND e.app = a.name AND e.release = r.release
                AND instr(e.services, '"automation":{') > 0
            ORDER BY a.created_at, a.namespace, a.name
            """, [namespace])
        var found: [(app: ObjectKey, service: ServiceSpec)] = []
        for row in rows {
            for var service in try ReleaseService.all(row.text("services")) where service.spec.automation != nil {
                if row.text("state") == "failed" {
                    service.spec.automation?.schedules = nil
                    service.spec.automation?.autoscale = nil
                }
                found.append((ObjectKey(namespace: row.text("namespace"), name: row.text("name")), service.spec))
            }
        }
        return found
    }

    /// The services of the releases that a running or failed rollout is between, or whose tasks are kept for a quick rollback.
    /// They may still run, and can return without a deploy.
    public func unsettledServices(namespace: String?) throws -> [(app: ObjectKey, service: ServiceSpec)] {
        let isKept = "EXISTS (SELECT 1 FROM quiet_generations q WHERE q.namespace = a.namespace AND q.app = a.name)"
        return try db.rows(
            """
            SELECT a.namespace, a.name, e.services FROM apps a CROSS JOIN rollouts r CROSS JOIN releases e
            WHERE \(equalsUnlessNull("a.namespace"))
                AND r.id = (
                    SELECT o.id FROM rollouts o WHERE o.namespace = a.namespace AND o.app = a.name
                    ORDER BY o.sequence DESC LIMIT 1)
                AND (r.state IN ('running', 'failed') OR \(isKept))
                AND e.namespace = a.namespace AND e.app = a.name AND e.release IN (r.release, r.previous_release)
            """, [namespace]
        ).flatMap { row in
            let app = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            return try ReleaseService.all(row.text("services")).map { (app: app, service: $0.spec) }
        }
    }

    /// The current services that have `auto_update`, in order.
    public func autoUpdatedServices(namespace: String?) throws -> [ServiceRow] {
        try db.rows(
            """
            \(ServiceRow.select) WHERE \(equalsUnlessNull("s.namespace")) AND s.removed = 0
                AND instr(g.spec, '"auto_update":') > 0
            ORDER BY s.namespace, s.app, s.name
            """, [namespace]
        ).map(ServiceRow.init).filter { $0.spec.automation?.autoUpdate != nil }
    }

    public func declaredCrons(namespace: String? = nil) throws -> [CronRow] {
        try declaredRows(in: "crons", by: "name", namespace).map(CronRow.init)
            .filter { $0.spec.declaringService != nil }
    }

    /// The runs of the schedules that an app declares or declared.
    public func declaredJobs(of app: ObjectKey) throws -> [JobRow] {
        let names: [String] = [app.name] + (try formerNames(of: app))
        return try declaredRows(in: "jobs", by: "id", app.namespace).map(JobRow.init)
            .filter { $0.cron != nil && names.contains($0.spec.declaringService?.app ?? "") }
    }

    private func declaredRows(in table: String, by key: String, _ namespace: String?) throws -> [Row] {
        return try db.rows(
            """
            SELECT * FROM \(table) WHERE \(equalsUnlessNull("namespace")) AND instr(spec, ?) > 0
            ORDER BY namespace, \(key)
            """, [namespace, "\"\(DeclaredSchedule.label)\":"])
    }
}
