// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports what the proxy says of a route, such as a taken port 80 or an expired certificate.
enum FailingRoutes {
    static func find(_ facts: Facts) throws -> [Finding] {
        var findings: [Finding] = []
        // A route waits while no replica is ready, which the findings of the tasks explain.
        for route in facts.observed.routes where route.state != .waiting {
            guard let reason = route.reason else { continue }
            let (object, apps): (Finding.Object, [Finding.Object]) = (object(of: route), apps(of: route))
            // A taken port is one cause for all routes.
            if let place = findings.firstIndex(where: { $0.source == reason && $0.object.namespace == route.namespace })
            {
                findings[place].affects += [object] + apps
                if findings[place].object != object { findings[place].about = "routes" }
                continue
            }
            findings.append(
                Finding(
                    reason, object, code: "route_failing", about: "route \(route.url)",
                    severity: route.state == .failing ? .error : .note, affects: apps))
        }
        return findings + onOtherNodes(facts, besides: findings)
    }

    /// The state of a route is that on the node that was asked, but DNS may send clients to any node.
    private static func onOtherNodes(_ facts: Facts, besides own: [Finding]) -> [Finding] {
        facts.nodes.filter { $0.id != facts.observed.asker }.flatMap { (node: NodeRow) -> [Finding] in
            (facts.observed.nodes[node.id]?.webObstacles ?? []).compactMap { (obstacle: WebObstacle) -> Finding? in
                let routes: [WebRouteView] = facts.observed.routes.filter { obstacle.domain ?? $0.domain == $0.domain }
                guard !routes.isEmpty, !own.contains(where: { $0.source == obstacle.reason }) else { return nil }
                return Finding(
                    facts.withoutHostDetails(obstacle.reason, of: node), .node(node.name), code: "route_failing",
                    about: "proxy on node \(node.name)", severity: .warning,
                    affects: routes.flatMap { [object(of: $0)] + apps(of: $0) })
            }
        }
    }

    private static func object(of route: WebRouteView) -> Finding.Object {
        Finding.Object("route", namespace: route.namespace, name: route.domain)
    }

    private static func apps(of route: WebRouteView) -> [Finding.Object] {
        route.spec.goals.map { .app(ObjectKey(namespace: route.namespace, name: $0.app), service: $0.service) }
    }
}
