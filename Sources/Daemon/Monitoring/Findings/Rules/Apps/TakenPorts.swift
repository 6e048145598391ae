// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Finding `port_in_use`: another program on a node uses a published port.
enum TakenPorts {
    static func find(_ facts: Facts) throws -> [Finding] {
        let taken: [(node: String, port: PublishedPort)] = facts.nodes.flatMap { node in
            (facts.observed.nodes[node.id]?.takenPorts ?? []).map { (node.name, $0) }
        }
        guard !taken.isEmpty else { return [] }
        return facts.services.flatMap { app, service, _ -> [Finding] in
            service.spec.ports.compactMap { (port: PortSpec) -> Finding? in
                let nodes: [String] = taken.filter {
                    $0.port.hostPort == port.hostPort && $0.port.protocol == port.protocol
                }.map(\.node)
                guard let number = port.hostPort, !nodes.isEmpty else { return nil }
                let reason = Reason(
                    .portInUse, "another program on the node is using this port",
                    hint: "run `sudo ss -lntup` on that node to find the program and stop it, or publish another port")
                return Finding(
                    reason, app.object(service: service.name),
                    about: "port \(number)/\(port.protocol.rawValue) on node \(nodes.prefix(8).joined(separator: ", "))"
                )
            }
        }
    }
}
