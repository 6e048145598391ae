// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// A quota counts tasks until they have ended, and the release that a rollback would bring back.
extension StateView {
    private struct ServiceKey: Hashable, Comparable {
        var app: String
        var name: String

        static func < (one: Self, other: Self) -> Bool { (one.app, one.name) < (other.app, other.name) }
    }

    /// Tasks on a node that is down do not count: their replacements do.
    private static let isLive = """
        t.state NOT IN ('stopped', 'failed') AND t.node NOT IN (SELECT id FROM nodes WHERE liveness = 'down')
        """

    /// - Parameter wanted: the use that the namespace's present specs ask for.
    func addingRunningTasks(to wanted: NamespaceUse, in namespace: String, nodes: Int) throws -> NamespaceUse {
        var services: [ServiceKey: NamespaceUse.Service] = [:]
        for service in wanted.services { services[ServiceKey(app: service.app, name: service.name)] = service }
        func change(_ app: String, _ name: String, _ body: (inout NamespaceUse.Service) -> Void) {
            body(&services[ServiceKey(app: app, name: name), default: .init(app: app, name: name, tasks: 0)])
        }
        for (app, name, previous) in try previousReleases(in: namespace, nodes: nodes) {
            change(app, name) { $0.previous = previous }
        }
        let rows = try db.rows(
            """
            SELECT t.app, t.service, g.spec, t.n, t.stopping,
                t.generation IS NOT s.generation AND NOT EXISTS (SELECT 1 FROM quiet_generations q
                    WHERE q.namespace = t.namespace AND q.app = t.app AND q.service = t.service) AS is_old
            FROM (SELECT namespace, app, service, generation, count(*) AS n, sum(goal = 'stop') AS stopping
                    FROM tasks t WHERE namespace = ? AND \(Self.isLive) GROUP BY app, service, generation) t
                CROSS JOIN specs g ON g.namespace = t.namespace AND g.app = t.app AND g.service = t.service
                    AND g.generation = t.generation
                LEFT JOIN services s ON s.namespace = t.namespace AND s.app = t.app AND s.name = t.service
            ORDER BY t.app, t.service, t.generation
            """, [namespace])
        for row in rows {
            let group = NamespaceUse.Group(tasks: row.integer("n"), of: try decodeSpec(row.text("spec")))
            let name = row.text("service")
            change(row.text("app"), ReleaseCommand.service(ofTask: name) ?? name) { service in
                service.running.append(group)
                service.stopping += row.integer("stopping")
                service.isReplacing = service.isReplacing || row.flag("is_old")
            }
        }
        var use = wanted
        use.services = services.sorted { $0.key < $1.key }.map(\.value)
        use.apps +=
            try db.row(
                """
                SELECT count(*) AS n FROM apps a WHERE namespace = ? AND deleting = 1
                    AND NOT EXISTS (SELECT 1 FROM jobs j WHERE j.namespace = a.namespace AND j.id = a.name)
                    AND EXISTS (SELECT 1 FROM tasks t WHERE t.namespace = a.namespace AND t.app = a.name AND \(Self.isLive))
                """, [namespace])?.integer("n") ?? 0
        return use
    }

    /// Covers apps whose newest rollout has not succeeded. That includes an app that was stopped halfway, because starting it resumes
    /// the rollout.
    private func previousReleases(
        in namespace: String, nodes: Int
    ) throws -> [(app: String, service: String, previous: NamespaceUse.PreviousRelease)] {
        let rows = try db.rows(
            """
            SELECT r.app, p.services, EXISTS (SELECT 1 FROM rollout_guides g
                WHERE g.namespace = r.namespace AND g.app = r.app AND g.rollout = r.id) AS is_guided
            FROM apps a JOIN rollouts r ON r.id = (SELECT id FROM rollouts x
                    WHERE x.namespace = a.namespace AND x.app = a.name ORDER BY sequence DESC, id LIMIT 1)
                JOIN releases p ON p.namespace = r.namespace AND p.app = r.app AND p.release = r.previous_release
            WHERE a.namespace = ? AND a.deleting = 0 AND r.state <> 'succeeded' AND r.rolling_back = 0
            ORDER BY r.app
            """, [namespace])
        var found: [(app: String, service: String, previous: NamespaceUse.PreviousRelease)] = []
        for row in rows {
            let key = ObjectKey(namespace: namespace, name: row.text("app"))
            let current = try services(of: key), quiet = try quietGenerations(of: key)
            for old in try ReleaseService.all(row.text("services")) {
                let new = current.first { $0.name == old.name && !$0.removed }
                let isComing = quiet.contains { $0.service == old.name && $0.keptUntil == nil }
                // The leader pauses such a rollout by itself, and that cannot be refused.
                let mayRest = row.flag("is_guided") || new?.spec.update?.failureAction == .pause
                let group = NamespaceUse.Group(tasks: old.spec.isGlobal ? nodes : old.replicas, of: old.spec)
                let previous = NamespaceUse.PreviousRelease(
                    group, overlap: isComing ? .beside : mayRest ? .fillsIn : .replaced)
                found.append((key.name, old.name, previous))
            }
        }
        return found
    }
}
