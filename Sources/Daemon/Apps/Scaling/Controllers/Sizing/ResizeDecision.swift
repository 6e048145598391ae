// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import SizingPlan
internal import Store

/// Fits the plan for one service into the cluster: in place where its nodes have room, else by a rollout.
struct ResizeDecision: Sendable {
    private(set) var resize: ChangeServiceSize.Resize?
    private(set) var obstacles: [String] = []

    /// Nil while the service is to be left alone: during a rollout, and while it is stopped or paused.
    init?(_ sized: SizedService, _ usage: UsageReader.Usage, _ view: StateView, now: Timestamp) throws {
        let service: ServiceRow = sized.service
        let wanted: [TaskRow] = sized.tasks.filter { $0.goal == .run && !$0.isQuiet && !$0.status.state.isTerminal }
        guard let rule = sized.rule, let ruleText = sized.row?.rule, sized.rollout?.state != .running, !wanted.isEmpty,
            wanted.allSatisfy({ $0.generation == service.generation && !$0.isPaused })
        else { return nil }
        guard service.spec.isSizable else {
            obstacles = ["the service has several containers, which cannot be sized automatically"]
            return
        }
        let seconds: Int64 = now.milliseconds / 1000
        let history: UsageHistory = usage.services[service.name] ?? UsageHistory()
        let plan: ResizePlan = ResizePlan(
            sized.recommender(history, window: rule.window, now: seconds),
            room: try Self.room(sized, silent: usage.silent.map(\.node), view), now: seconds)
        obstacles = plan.obstacles
        guard !plan.steps.isEmpty else { return }

        func change(_ steps: [ResizePlan.Step], replacesTasks: Bool, cause: String = "") -> ChangeServiceSize.Resize {
            ChangeServiceSize.Resize(
                rule: ruleText, from: service.spec.resources,
                to: ResizePlan.resources(service.spec.resources, after: steps), replacesTasks: replacesTasks,
                reason: steps.map(\.text).joined(separator: ", ") + cause)
        }
        let whole: ChangeServiceSize.Resize = change(plan.steps, replacesTasks: false)
        guard let full = try view.nodeWithoutRoom(for: service, resizedTo: whole.to) else {
            resize = whole
            return
        }
        // After a failed rollout, another one would most likely fail too.
        let hasFailed: Bool = sized.rollout.map { $0.state != .succeeded } ?? false
        if !hasFailed, try Self.fitsAfterRollout(service, whole.to, view, now: now) {
            resize = change(plan.steps, replacesTasks: true, cause: "; node \(full.name) has no capacity")
            return
        }
        let why: String = hasFailed ? "the last rollout failed" : "the tasks cannot move to another node"
        obstacles.append("node `\(full.name)` has no capacity for the recommended reservation, and \(why)")
        resize = try plan.steps.map { change([$0], replacesTasks: false) }.first {
            try view.nodeWithoutRoom(for: service, resizedTo: $0.to) == nil
        }
    }

    private static func room(_ sized: SizedService, silent: [String], _ view: StateView) throws -> ResizePlan.Room {
        let service: ServiceRow = sized.service
        let nodes: [NodeRow] = try view.nodes().filter { $0.liveness != .down }
        var room: ResizePlan.Room = ResizePlan.Room()
        room.hasAllMetrics = !nodes.contains { silent.contains($0.name) }
        room.largestNode[.cpu] = nodes.map { Int64($0.cpuMillis) }.filter { $0 > 0 }.max()
        room.largestNode[.memory] = nodes.map(\.memoryBytes).filter { $0 > 0 }.max()
        if let resized = sized.row?.resized {
            room.setByUser = Set(
                SizedResource.allCases.filter { $0.size(in: resized) != $0.size(in: service.spec.resources) })
        }
        guard let quota = try view.quota(of: service.app.namespace)?.limits else { return room }
        let use: NamespaceUse = try view.use(of: service.app.namespace)
        let planned: Int = use.services.first { $0.app == service.app.name && $0.name == service.name }?.tasks ?? 0
        let tasks: Int64 = Int64(max(1, planned, sized.tasks.count { !$0.status.state.isTerminal }))
        room.quotaPerTask[.cpu] = quota.cpuMillis.map { Int64($0 - use.cpuMillis) / tasks }
        room.quotaPerTask[.memory] = quota.memoryBytes.map { ($0 - use.memoryBytes) / tasks }
        return room
    }

    private static func fitsAfterRollout(
        _ service: ServiceRow, _ size: Resources, _ view: StateView, now: Timestamp
    ) throws -> Bool {
        guard !service.spec.isGlobal, var picture = try AppPicture(view, service.app),
            let index = picture.services.firstIndex(where: { $0.name == service.name })
        else { return false }
        // No task has this generation, so the forecast replaces them all.
        picture.services[index].generation = .max
        picture.services[index].spec.resources = size
        let scheduler: Scheduler = Scheduler(try ClusterPicture(view), now: now)
        let forecast: DeployForecast = try DeployForecast(picture, scheduler) { try view.addresses(in: $0.subnet) }
        return forecast.services.first { $0.name == service.name }?.unplaced == 0
    }
}
