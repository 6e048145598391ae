// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DatabasePlan
internal import FeatureAPI
package import Findings
internal import Idioms
internal import Model
internal import Store

extension FindingFeature {
    /// Reports the problems of databases, and their handovers on a drained node, which `node drain` follows.
    package static let databases = FindingFeature(
        "databases",
        report: { scope, backend in
            let all: [Database] = try await backend.state.read { try Database.all($0, namespace: scope.namespace) }
            var report = Report(scope.node == nil ? [] : all.flatMap(\.handovers))
            let asked: [Database] = all.filter { scope.covers($0.service.app) }
            for (database, view) in zip(asked, await views(of: asked, backend)) {
                guard let view else {
                    report.unchecked.append("database `\(database.view.name)` (the leader did not answer)")
                    continue
                }
                report.states[.app(database.service.app), default: []].append(
                    "database `\(view.name)` is \(view.status.rawValue)")
                report.findings += database.findings(view)
            }
            return report
        })

    /// Nil for a database about which the leader did not answer in time.
    private static func views(of databases: [Database], _ backend: NodeBackend) async -> [DatabaseView?] {
        await databases.concurrentMap { database in
            let found = await result(within: .milliseconds(1_200)) {
                await DatabaseRoutes.views(of: [database], backend)
            }
            return found?.first
        }
    }
}

extension Database {
    fileprivate func findings(_ view: DatabaseView) -> [Finding] {
        view.problems.enumerated().map { (place: Int, problem: Reason) -> Finding in
            let isNote: Bool =
                view.status == .starting || problem.code == .replicasPerNode || problem.isAboutDatabaseSetting
            return Finding(
                problem, Finding.Object("database", key(view.name)), code: AlertRule.databaseDegraded.rawValue,
                severity: isNote ? .note : view.status == .unavailable && place == 0 ? .error : .warning,
                affects: [.app(service.app, service: service.name)])
        }
    }

    /// Replaces the advice for ordinary volumes, which must be moved by hand.
    fileprivate var handovers: [Finding] {
        guard service.replicas > 1 else { return [] }
        let name: String = view.name
        let another: FixAction = .anotherNode
        let reason: Reason =
            RolePlan.allowsDrain(replicas, isSynchronous: view.synchronous) || replicas.contains(where: \.isMoving)
            ? Reason(.nodeDrained, "stops when other replicas of database `\(name)` have taken over")
            : Reason(
                .waiting, "stays because database `\(name)` could not accept writes without it",
                advice: "bring back its other replicas, or add a node with `\(another)`; see `\(view.infoCommand)`")
        return replicas.compactMap { (replica: Replica) -> Finding? in
            guard replica.nodeState == .drained, !replica.isStopping, let task = replica.task, let node = replica.node
            else { return nil }
            // Finding `database_handover`: a database's task is still on a drained node.
            var finding = Finding(
                reason, Finding.Object("task", key(task.raw)), code: "database_handover",
                about: "task \(task) of app \(service.app.name)", severity: .note, affects: [.node(node)])
            finding.replaces = [ClosedNodes.taskCode, ClosedNodes.runsOnceCode]
            return finding
        }
    }
}

extension WhySubject {
    package static let databases: WhySubject.Source = { namespace, state in
        try Database.all(state, namespace: namespace).map { (database: Database) -> WhySubject in
            var subject = WhySubject("database", database.key(database.view.name), "")
            subject.app = database.service.app
            return subject
        }
    }
}
