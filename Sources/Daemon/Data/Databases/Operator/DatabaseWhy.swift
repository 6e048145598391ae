// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import Control
internal import DatabasePlan
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import Store

extension [Route] {
    /// Adds the problems of databases to `why app`, and their handovers to `why node`, which `node drain` follows.
    package func explainingDatabases(_ backend: NodeBackend) -> [Route] {
        wrapping(SystemAPI.why.description) { request, next in
            let reply: APIReply = try await next()
            let app: ObjectKey = ObjectKey(
                namespace: try request.namespaceFilter() ?? ObjectKey.defaultNamespace, name: request.names["id"] ?? "")
            let kind: String? = request.names["kind"]
            let databases: [Database] = try await backend.state.read { view in
                try Database.all(view).filter { kind == "node" || kind == "app" && $0.service.app == app }
            }
            guard !databases.isEmpty else { return reply }
            async let failures =
                kind == "app" ? backend.controllers.failures(in: app.namespace, asking: backend.calls) : []
            let views: [DatabaseView] = kind == "app" ? await DatabaseRoutes.views(of: databases, backend) : []
            let failed = try await failures.filter { failure in
                failure.kind == "database" && views.contains { $0.name == failure.name }
            }.map { WhyView.Item(about: "database \($0.name ?? "")", reason: $0.explanation) }
            return try reply.changing(WhyView.self) { why in
                for database in databases { why.explainVolumes(of: database) }
                if kind == "node" { why.causes = WhyView.Cause.grouped(why.items) }
                for view in views { why.add(view) }
                why.items += failed
                why.causes = why.causes.map { $0 + WhyView.Cause.grouped(failed) }
            }
        }
    }
}

extension WhyView {
    fileprivate mutating func add(_ view: DatabaseView) {
        let found: [Item] = view.problems.map { Item(about: "database \(view.name)", reason: $0) }
        items = found + items
        causes = Cause.grouped(found) + (causes ?? [])
        let text: String = "; database `\(view.name)` is \(view.status.rawValue)"
        answer += text
        summary = summary.map { $0 + text }
    }

    /// Replaces the advice for ordinary volumes, which must be restored or moved by hand.
    fileprivate mutating func explainVolumes(of database: Database) {
        guard database.service.replicas > 1 else { return }
        let volumes: [String] = database.view.members.map { "volume \($0.volume)" }
        func isAdvice(_ about: String, _ reason: Reason?) -> Bool {
            volumes.contains(about)
                || reason?.has(.volumeLost) == true && database.view.members.contains { $0.volume == reason?.subject }
        }
        items.removeAll { isAdvice($0.about, $0.reason) }
        causes?.removeAll { isAdvice($0.about, $0.reason) }
        let name: String = database.view.name
        for index in items.indices where items[index].reason?.code == .volumeElsewhere {
            guard let task = items[index].task, database.replicas.contains(where: { $0.task == task }) else { continue }
            items[index].reason =
                RolePlan.allowsDrain(database.replicas, isSynchronous: database.view.synchronous)
                    || database.replicas.contains(where: \.isMoving)
                ? Reason(.nodeDrained, "stops when other replicas of database `\(name)` have taken over")
                : Reason(
                    .waiting, "stays because database `\(name)` could not accept writes without it",
                    hint: "bring back its other replicas, or add a node; see `hivemind database info \(name)`")
        }
    }
}
