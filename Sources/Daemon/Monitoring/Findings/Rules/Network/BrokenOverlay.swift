// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// An app's calls or requests take a path between two running nodes that a probe has just found broken.
enum BrokenOverlay {
    static func find(_ facts: Facts) throws -> [Finding] {
        var found: [Finding] = []
        var reported: [Set<NodeID>: Int] = [:]
        for node in facts.nodes {
            guard let network = facts.observed.nodes[node.id]?.network else { continue }
            // A node that did not answer has a finding of its own.
            for path in network.paths where facts.observed.nodes[path.node] != nil {
                let users: [(object: Finding.Object, evidence: String)] = try users(
                    of: path, from: node.id, network, facts)
                guard let reason = path.reason, let first = users.first else { continue }
                if let place = reported[[node.id, path.node]] {
                    found[place].affects += users.map(\.object)
                    continue
                }
                let cause: String =
                    "the overlay network from node `\(node.name)` to node `\(facts.nodeName(path.node))` is broken"
                var finding: Finding = Finding(
                    "overlay_blocks_calls", first.object, cause, evidence: users.prefix(2).map(\.evidence),
                    fix: "ask an administrator to run `hivemind network doctor`", affects: users.map(\.object),
                    replaces: ["overlay_path", "route_errors"])
                if facts.visibleNamespace == nil {
                    (finding.object, finding.message) = (.node(node.name), "\(cause): \(reason.message)")
                    finding.setFix(reason.advice)
                }
                finding.reasonCode = .networkFailed
                if let walled = [path.node, node.id].first(where: {
                    facts.observed.nodes[$0]?.obstacles.isEmpty == false
                }) {
                    finding.causedBy = Finding.Reference(code: "traffic_blocked", object: .node(facts.nodeName(walled)))
                }
                reported[[node.id, path.node]] = found.count
                found.append(finding)
            }
        }
        return found
    }

    private static func users(of path: PathDiagnosis, from node: NodeID, _ network: NetworkObservation, _ facts: Facts)
        throws -> [(object: Finding.Object, evidence: String)]
    {
        let remote: [TaskRow] = try facts.state.livingTasks(node: path.node)
        // With a wrong MTU connections open, and stall later.
        let calls: [NetworkObservation.Calls] = network.calls.filter {
            $0.outcome == .unanswered || $0.outcome == .answered && path.finding == .wrongMTU
        }
        return try facts.services.compactMap { app, service, tasks in
            let (object, name): (Finding.Object, String) = (
                app.object(service: service.name), service.app.name(ofService: service.name)
            )
            for call in calls where tasks.contains(where: { $0.node == node && $0.address == call.source }) {
                guard let callee = remote.first(where: { $0.address == call.destination }) else { continue }
                let target: String =
                    facts.isVisible(callee.app.namespace)
                    ? "`\(callee.app.name(ofService: callee.service))`" : "a service in another namespace"
                return (object, "the calls from `\(name)` to \(target) take this path")
            }
            guard tasks.contains(where: { $0.node == path.node }) else { return nil }
            let route: RouteUse? = try facts.routes(to: service, of: app).first { route in
                network.requests[route.row.address]?.contains { $0.fault != nil } == true
            }
            return route.map { (object, "the requests of \($0.name) take this path") }
        }
    }
}
