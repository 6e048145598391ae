// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import SizingPlan
internal import Store

/// What the cluster's state knows about the size of one service.
struct SizedService: Sendable {
    let app: AppRow
    let service: ServiceRow
    let row: ServiceSizeRow?
    let rule: AutosizeRule?
    let horizontal: AutoscaleRequest?
    let rollout: RolloutRow?
    let tasks: [TaskRow]
    let kills: [UsageHistory.Kill]

    /// Empty when the app does not exist.
    static func all(of key: ObjectKey, _ view: StateView) throws -> [SizedService] {
        guard let facts = try view.facts(of: key), !facts.app.deleting else { return [] }
        let rows: [ServiceSizeRow] = try view.serviceSizes(of: key)
        let horizontal: [AutoscalerRow] = try view.autoscalers(of: key)
        return try facts.services.filter { !$0.removed }.map { (service: ServiceRow) -> SizedService in
            let row: ServiceSizeRow? = rows.first { $0.service == service.name }
            let tasks: [TaskRow] = facts.tasks.filter { $0.service == service.name }
            return SizedService(
                app: facts.app, service: service, row: row,
                rule: try row?.rule.map { try JSON.decode(AutosizeRule.self, from: Data($0.utf8)) },
                horizontal: horizontal.first { $0.service == service.name }?.rule, rollout: facts.rollout, tasks: tasks,
                kills: try tasks.flatMap { try kills(of: $0, view) })
        }
    }

    private static func kills(of task: TaskRow, _ view: StateView) throws -> [UsageHistory.Kill] {
        guard let limit = resources(of: task.spec).memoryBytes else { return [] }
        let incidents: [TaskIncident] = try view.incidents(of: task.id)[task.id] ?? []
        // An init container has a limit of its own.
        let own: [TaskIncident] = incidents.filter { !$0.reason.has(.initContainer) }
        return own.filter { $0.reason.code == .outOfMemory }.map {
            UsageHistory.Kill(at: $0.at.milliseconds / 1000, limit: limit)
        }
    }

    private static func resources(of spec: ServiceSpec) -> Resources {
        spec.isSizable ? spec.resources : spec.totalResources
    }

    func recommender(_ usage: UsageHistory, window: Int64, now: Int64) -> Recommender {
        var history: UsageHistory = usage
        history.kills = kills
        var recommender: Recommender = Recommender(
            resources: Self.resources(of: service.spec), history: history.since(now - window), windowSeconds: window)
        (recommender.horizontal, recommender.rule) = (horizontal, rule)
        // Nodes need a moment to apply a resize.
        recommender.resizedAt = row?.resizedAt.map { $0.milliseconds / 1000 + 2 } ?? 0
        recommender.deployedAt = rollout.map { ($0.endedAt ?? $0.startedAt).milliseconds / 1000 } ?? 0
        return recommender
    }

    var view: AutosizeView? { rule.map { view(of: $0, obstacle: row?.obstacle) } }

    func view(of rule: AutosizeRule, obstacle: String?) -> AutosizeView {
        AutosizeView(
            app: app.key, service: service.name, rule: rule, resources: service.spec.resources,
            resizedAt: row?.resizedAt, obstacle: obstacle,
            horizontal: rule.resources.filter { $0.isTarget(of: horizontal) })
    }
}
