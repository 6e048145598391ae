// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Idioms
internal import Model
internal import NodeAgent
internal import Orchestrator
internal import Replication
internal import Store

/// The address ranges, and the checks of the network between the nodes.
package struct Networks: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func networks() async throws -> ItemList<NetworkView> {
        try await backend.list { view in
            let meta = try view.meta()
            let nodes = try view.nodes()
            let encryption = try view.settings().encryption
            let shares = try nodes.map { node in
                NetworkView.Node(
                    name: node.name, address: node.address, subnet: node.subnet,
                    used: try view.livingTasks(node: node.id).count)
            }
            return [
                NetworkView(
                    name: "containers", kind: "overlay", subnet: meta.ranges.containers,
                    used: shares.reduce(0) { $0 + $1.used }, encryption: encryption, nodes: shares),
                NetworkView(
                    name: "services", kind: "virtual", subnet: meta.ranges.virtual,
                    used: try view.services().count { $0.vip != nil }, encryption: encryption),
            ]
        }
    }

    /// The way from every node to every other one, tried out now.
    package func diagnoseNetwork() async throws -> NetworkDoctorView {
        let answers = try await backend.calls.askAll(NetworkCall.probe, deadline: NetworkCall.probeLimit * 2)
        let names = Dictionary(keepingFirst: answers.map { ($0.node.id, $0.node.name) })
        var (paths, silent): ([NetworkDoctorView.Path], [SilentNode]) = ([], [])
        var nodes: [NetworkDoctorView.Node] = []
        for (node, answer) in answers {
            do {
                let answer = try answer.get()
                if let trial = answer.trial {
                    // A known cause says more than that the trial failed.
                    let known = answer.obstacles ?? []
                    nodes.append(
                        NetworkDoctorView.Node(
                            node: node.name, tried: trial.tried, findings: known.isEmpty ? trial.failed : known))
                }
                for path in answer.paths ?? [] {
                    paths.append(
                        NetworkDoctorView.Path(
                            from: node.name, to: names[path.node] ?? path.node.raw, finding: path.finding,
                            reason: path.reason, lastHandshake: path.lastHandshake))
                }
            } catch { silent.append(SilentNode(node: node.name, why: failureText(error))) }
        }
        return NetworkDoctorView(paths: paths, silent: silent, nodes: nodes)
    }

    /// The faults that block container traffic on a node. The list is empty if the node does not answer.
    func obstacles(of id: NodeID) async -> [Reason] {
        if id == backend.identity.id { return backend.networkRepair.obstacles }
        let row: NodeRow?
        do { row = try await backend.state.read { try $0.node(id) } } catch {
            backend.log.warning("cannot read the list of nodes", metadata: ["error": "\(error)"])
            return []
        }
        guard let node = row, node.liveness == .ready else { return [] }
        do {
            return try await backend.calls.ask(NetworkCall.obstacles, of: node, deadline: .seconds(1)).obstacles ?? []
        } catch {
            backend.log.debug("cannot get the network status of a node", metadata: ["node": "\(node.name)"])
            return []
        }
    }

    /// Looks twice and reports what was wrong both times: while a task starts or ends, state and kernel differ for a
    /// moment.
    package func checkAddresses() async throws -> AddressCheckView {
        let view = try await lookAtAddresses()
        guard !view.findings.isEmpty else { return view }
        try await Task.sleep(for: .seconds(1))
        let again = try await lookAtAddresses()
        let lasting = again.findings.filter { view.findings.contains($0) }
        return AddressCheckView(compared: again.compared, findings: lasting, silent: again.silent)
    }

    private func lookAtAddresses() async throws -> AddressCheckView {
        let answers = try await backend.calls.askAll(NetworkCall.addresses, deadline: .seconds(3))
        var links: [NodeID: [TaskID: IPv4Address]] = [:]
        var silent: [SilentNode] = []
        for (node, answer) in answers {
            do { links[node.id] = try answer.get().addresses ?? [:] } catch {
                silent.append(SilentNode(node: node.name, why: failureText(error)))
            }
        }
        let check = try await backend.state.read { view in
            AddressCheck(
                nodes: try view.nodes(), tasks: try view.tasks(), services: try view.services(),
                ranges: try view.meta().ranges)
        }
        return AddressCheckView(
            compared: links.values.reduce(0) { $0 + $1.count }, findings: check.findings(links), silent: silent)
    }
}
