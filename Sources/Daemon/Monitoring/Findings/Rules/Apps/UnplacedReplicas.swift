// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports why no node takes a missing replica.
enum UnplacedReplicas {
    static let code: String = "not_placed"

    static func find(_ facts: Facts) throws -> [Finding] {
        var known: Scheduler?
        var findings: [Finding] = []
        for app in facts.apps where !app.app.deleting && !app.isStopped && app.job?.state.isEnded != true {
            var reasons: [(service: ServiceRow?, reason: Reason)] = []
            for service in app.services where !service.removed && !app.stoppedServices.contains(service.name) {
                let tasks: Int = app.tasks.count { $0.service == service.name && $0.goal == .run && !$0.isQuiet }
                let isMissing: Bool = tasks + (app.lent[service.name] ?? 0) < service.replicas
                guard isMissing || tasks == 0 && app.globals[service.name]?.take.isEmpty == true else { continue }
                let scheduler: Scheduler = try known ?? Scheduler(ClusterPicture(facts.state), now: facts.now)
                known = scheduler
                if let reason = scheduler.refusal(of: service, in: app) { reasons.append((service, reason)) }
            }
            // Only the leader knows that the additional task of a rolling update found no node.
            if reasons.isEmpty, let reason = facts.observed.placements[app.app.key] { reasons.append((nil, reason)) }
            // The operator of a database replaces a lost volume itself.
            for (service, reason) in reasons
            where !reason.has(.volumeLost) || service?.spec.operatorName == nil || service?.replicas == 1 {
                var finding = Finding(reason, app.object(service: service?.name), code: code)
                if let service, reason.code == .portInUse {
                    finding.evidence = try foreignUsers(ofPortsOf: service, facts)
                }
                let down: NodeRow? = facts.nodes.first { node in
                    guard let service else { return false }
                    return node.liveness == .down && Scheduler.suits(service.spec, node)
                }
                if let down, [.nodeDown, .noNode].contains(reason.code) {
                    finding.causedBy = Finding.Reference(code: NodeDown.code, object: .node(down.name))
                }
                // The scheduler advises to start a node that is down, even if that node could not run the service.
                if let service, reason.code == .noNode, facts.nodes.contains(where: { $0.liveness == .down }),
                    !facts.nodes.contains(where: { Scheduler.suits(service.spec, $0) })
                {
                    let add = FixAction(.nodeAdd, ["root@ADDRESS"], needsInput: true)
                    finding.setFix("change its placement rules, or add a node that meets them: \(add)")
                }
                findings.append(finding)
            }
        }
        return findings
    }

    /// The scheduler's reason names no app of another namespace, but this caller may be allowed to read them.
    private static func foreignUsers(ofPortsOf service: ServiceRow, _ facts: Facts) throws -> [String] {
        let ports: Set<UInt16> = Set(service.spec.ports.compactMap(\.hostPort))
        let lines: [String] = try facts.serviceRows(in: facts.visibleNamespace).compactMap { other in
            guard other.app.namespace != service.app.namespace, facts.isVisible(other.app.namespace),
                let port = other.spec.ports.compactMap(\.hostPort).first(where: ports.contains)
            else { return nil }
            return "app `\(other.app.name)` in namespace `\(other.app.namespace)` publishes port \(port)"
        }
        return Array(lines.prefix(3))
    }
}
