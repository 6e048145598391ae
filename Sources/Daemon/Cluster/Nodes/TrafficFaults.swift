// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Store
internal import WebRouting

/// The routes and published ports that this node cannot serve. They are the conditions that belong to namespaces.
package struct TrafficFaults: Sendable {
    package var routes: [Reason]
    package var ports: [Reason]

    init(_ obstacles: [WebObstacle], _ refused: [PublishedPort]) {
        routes = obstacles.map(\.reason)
        ports = refused.map {
            Reason(
                .portInUse,
                "cannot publish port \($0.hostPort)/\($0.protocol.rawValue): another program on this node uses it",
                hint: "run `sudo ss -lntup` on that node to find the program and stop it, or publish another port")
        }
    }

    /// Keeps the faults of one namespace, and those of the whole proxy.
    init(_ obstacles: [WebObstacle], _ refused: [PublishedPort], in namespace: String, _ view: StateView) throws {
        let routes = try view.webRoutes(namespace: nil)
        let own = Set(routes.filter { $0.namespace == namespace }.map(\.address.domain))
        let domains = own.subtracting(routes.filter { $0.namespace != namespace }.map(\.address.domain))
        let published = try view.services(namespace: namespace).flatMap(\.spec.ports)
        self.init(
            obstacles.filter { $0.domain.map(domains.contains) ?? true },
            refused.filter { port in published.contains { $0.hostPort == port.hostPort && $0.protocol == port.protocol }
            })
    }
}
