// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Idioms
internal import Model
internal import Orchestrator
internal import Store

/// Reports cordoned and drained nodes, and why each task is still on a drained one. `node drain` follows these.
/// Finding `node_cordoned`, `node_drained`: the node accepts no new tasks.
package enum ClosedNodes {
    package static let taskCode: String = "task_stays"
    /// For a one-shot task, not a job, that stays until it finishes.
    package static let runsOnceCode: String = "task_runs_once"

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.nodes.filter { $0.availability != .active }.flatMap { (node: NodeRow) -> [Finding] in
            let isDrained: Bool = node.availability == .drained
            let reason = Reason(
                isDrained ? .nodeDrained : .nodeCordoned, "is \(node.availability.rawValue)",
                advice: "\(FixAction(.nodeUncordon, [node.name]))")
            return try [Finding(reason, .node(node.name), severity: .note)] + (isDrained ? tasks(on: node, facts) : [])
        }
    }

    private static func tasks(on node: NodeRow, _ facts: Facts) throws -> [Finding] {
        let living: [TaskRow] = try facts.state.livingTasks(node: node.id)
        guard !living.isEmpty else { return [] }
        let scheduler = Scheduler(try ClusterPicture(facts.state), now: facts.now)
        let open: [NodeRow] = facts.nodes.filter { $0.liveness == .ready && $0.availability == .active }
            .sorted { ($0.taints.count, $0.name) < ($1.taints.count, $1.name) }
        return try living.map { (task: TaskRow) -> Finding in
            let services: [ServiceRow] = try facts.state.services(of: task.app)
            let (stays, isJob): (Bool, Bool) = (
                task.staysToItsEnd(among: services), try facts.state.job(task.app) != nil
            )
            let isBound: Bool = task.spec.isBoundToNodes && !task.spec.isGlobal
            // Restarting the whole app would end tasks here that no other node takes, such as those with a volume.
            let hasCompany: Bool = living.contains { $0.app == task.app && $0.service != task.service }
            let target: String = hasCompany ? "\(task.app.name)/\(task.service)" : task.app.name
            let reason: Reason
            if task.goal == .stop {
                reason = Reason(.nodeDrained, "is stopping")
            } else if isJob {
                reason = Reason(
                    .nodeDrained, "keeps running until its job finishes",
                    advice: "to cancel the job, run: \(FixAction(.jobCancel, task.app))")
            } else if task.spec.standalone != nil {
                reason = Reason(
                    .nodeDrained, "is a standalone container, which stays on its node",
                    advice: "to stop it, run: \(FixAction(.appStop, task.app))")
            } else if task.spec.isGlobal, !stays {
                reason = Reason(.nodeDrained, "is about to stop")
            } else if isBound {
                reason = bond(of: task, to: node.name, among: open)
            } else if stays {
                let restart = FixAction(.appRestart, [target], namespace: task.app.namespace)
                reason = Reason(
                    .nodeDrained, "runs once and stays on this node until it finishes",
                    advice: "to restart it on another node, run: \(restart)")
            } else {
                reason = try replacement(of: task, among: services, scheduler, facts)
            }
            return Finding(
                reason, Finding.Object("task", namespace: task.app.namespace, name: task.id.raw),
                code: task.goal == .run && !isBound && !isJob && stays ? runsOnceCode : taskCode,
                about: "task \(task.id) of app \(task.app.name)", severity: .note, affects: [.node(node.name)])
        }
    }

    private static func replacement(
        of task: TaskRow, among services: [ServiceRow], _ scheduler: Scheduler, _ facts: Facts
    )
        throws -> Reason
    {
        // A replacement that is starting has found its node already.
        let isReplaced: Bool = try facts.state.tasks(app: task.app).contains {
            $0.service == task.service && $0.goal == .run && $0.node != task.node && !$0.status.ready
        }
        guard !isReplaced, let service = services.first(where: { $0.name == task.service && !$0.removed }),
            let refusal: Reason = scheduler.refusal(of: service)
        else { return Reason(.nodeDrained, "is waiting for its replacement to be ready") }
        return Reason(
            refusal.code, "stays because no node can run its replacement: \(refusal.message)", advice: refusal.advice)
    }

    /// A volume can move, but a path of the node cannot.
    /// - Parameter open: the nodes that accept tasks.
    private static func bond(of task: TaskRow, to node: String, among open: [NodeRow]) -> Reason {
        let refuge: String? = open.first { Scheduler.suits(task.spec, $0) }?.name
        let obstacle: String =
            open.isEmpty ? "no other node accepts tasks" : "no other node meets its constraints and tolerations"
        let volumes = task.ownSpec.volumes(of: [Int]())
        let hasPath = task.spec.mounts.contains { $0.hostPath != nil && !$0.readOnly }
        guard let first = volumes.first, !hasPath else {
            return Reason(
                .volumeElsewhere, "cannot move because it writes to a volume or path on node `\(node)`",
                advice: """
                    to stop it, run: \(FixAction(.appStop, task.app)); if all nodes share its host paths, deploy it \
                    with the label `\(ServiceSpec.sharedHostPathsLabel)=true`
                    """)
        }
        let names = volumes.quotedList
        let move = FixAction(
            .volumeMove, [first], namespace: task.app.namespace, options: [("to", refuge ?? "NODE")],
            needsInput: refuge == nil)
        return Reason(
            .volumeElsewhere, "stays with volume\(volumes.count > 1 ? "s" : "") \(names) on node `\(node)`",
            advice: refuge == nil ? "\(obstacle); when one does, run: \(move)" : "\(move)")
    }
}
