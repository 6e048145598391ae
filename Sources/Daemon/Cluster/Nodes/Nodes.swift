// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ClusterMembership
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import NodeAgent
internal import Orchestrator
internal import Raft
internal import Store

/// Lists, changes and removes nodes.
package struct Nodes: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// A namespace token gets no details of the host.
    func runtime(visibleIn namespace: String?) async -> RuntimeInfo {
        var info: RuntimeInfo = await backend.effects.runtime.info()
        if namespace != nil { (info.address, info.conditions) = ("", []) }
        return info
    }

    package func nodes(visibleIn namespace: String? = nil) async throws -> ItemList<NodeView> {
        let info = await runtime(visibleIn: namespace)
        let own = backend.identity.id
        let leader = ClusterInfo(backend).leaderName(backend.core.status)
        return try await backend.list { state in
            let index = try state.meta().appliedIndex
            let devices = try state.devices(), held = try state.heldDevices()
            let keys = try state.settings().encryptionStage.sendsEncrypted ? try state.nodeKeys() : [:]
            let (rows, book) = (try state.nodes(), try state.addressBook())
            return try rows.map { node in
                let mine: [TaskRow] = try state.livingTasks(node: node.id)
                    .filter { namespace == nil || $0.app.namespace == namespace }
                var view = NodeView(
                    id: node.id, name: node.name, address: node.address, state: node.state, role: node.role.rawValue,
                    leader: node.name == leader, subnet: node.subnet, labels: node.labels,
                    capacity: NodeResources(
                        cpuMillis: node.cpuMillis, memoryBytes: node.memoryBytes,
                        tasks: AddressPool.containerOffsets(of: node.subnet).count),
                    allocated: NodeResources(
                        cpuMillis: mine.map { $0.spec.totalResources.reservedCpuMillis ?? 0 }.reduce(0, +),
                        memoryBytes: mine.map { $0.spec.totalResources.reservedMemoryBytes ?? 0 }.reduce(0, +),
                        tasks: mine.count),
                    appliedIndex: index, version: node.version, runtime: node.id == own ? info : nil,
                    taints: node.taints.nilIfEmpty, availability: node.availability.rawValue)
                let all = Views.devices(devices[node.id] ?? [], held.filter { $0.node == node.id })
                view.platform = node.platform
                Self.addAddresses(of: node, to: &view, book, rows)
                view.devices = all.nilIfEmpty
                view.encryption = keys[node.id].map {
                    NodeEncryptionView(publicKey: "\($0.key)", port: Int($0.port))
                }
                return view
            }
        }
    }

    private static func addAddresses(of node: NodeRow, to view: inout NodeView, _ book: AddressBook, _ all: [NodeRow]) {
        let outside: [String] = book.publicAddresses(of: node).map(\.description)
        let inside: [String] = (book.records[node.id]?.local ?? []).map(\.description).filter { $0 != node.address }
        let peers: [String] = all.filter { book.path(from: node.id, to: $0.id) != nil }.map(\.name)
        view.publicAddress = outside.first
        view.publicAddresses = outside.nilIfEmpty
        view.privateAddresses = inside.nilIfEmpty
        view.privatePeers = peers.nilIfEmpty
        view.mtu = book.records[node.id]?.mtu
    }

    /// `host:port` of this node's API, the public address first if the API listens there. Empty without a TCP listener.
    package func apiAddresses() async throws -> [String] {
        let usual: [String] = backend.membership.api.map { ["\($0)"] } ?? []
        guard let listen = backend.membership.listen, listen.isEverywhere else { return usual }
        let outside: IPv4Address? = try await backend.state.read { [id = backend.identity.id] view in
            try view.node(id).flatMap { try view.publicAddresses(of: $0).first?.v4 }
        }
        guard let first = outside.map({ "\($0):\(listen.port)" }) else { return usual }
        return [first] + usual.filter { $0 != first }
    }

    package func node(_ nameOrID: String, visibleIn namespace: String? = nil) async throws -> NodeView {
        let all: [NodeView] = try await nodes(visibleIn: namespace).items
        guard var node = all.first(where: { $0.name == nameOrID || $0.id.raw == nameOrID }) else {
            throw Problem(.notFound, "no node `\(nameOrID)`", hint: "run `hivemind node ls` to list the nodes")
        }
        let id = node.id
        async let hidden = hiddenDevices(of: id)
        let traffic = await Networks(backend).obstacles(of: id)
        let found = traffic + (await hidden)
        node.obstacles = found.nilIfEmpty
        if node.encryption != nil {
            let agreed = await lastHandshake(with: id)
            node.encryption?.lastHandshake = agreed
        }
        return node
    }

    /// As this node's kernel tells; nil also when that cannot be asked.
    private func lastHandshake(with node: NodeID) async -> Timestamp? {
        do { return try await backend.effects.networking.handshakes()[node] } catch {
            backend.log.debug("cannot read WireGuard handshake times from the kernel", metadata: ["reason": "\(error)"])
            return nil
        }
    }

    /// Why containers cannot have devices of a node. Nothing when it does not answer.
    private func hiddenDevices(of node: NodeID) async -> [Reason] {
        do {
            let row: NodeRow? = try await backend.state.read { try $0.node(node) }
            guard let row, row.liveness == .ready else { return [] }
            return try await backend.calls.ask(TaskCall.hiddenDevices, ofAny: row, deadline: .seconds(1)).obstacles
                ?? []
        } catch {
            backend.log.debug(
                "cannot get the hidden devices of a node", metadata: ["node": "\(node)", "reason": "\(error)"])
            return []
        }
    }

    package func patchNode(_ nameOrID: String, _ patch: NodePatch) async throws -> NodeView {
        let node = try await backend.nodeRow(nameOrID)
        var change = SetNode(node: node.id, labels: patch.labels ?? [:])
        if let text = patch.availability {
            guard let availability = NodeRow.Availability(rawValue: text) else {
                throw Problem(.badRequest, "unknown availability `\(text)`", hint: "use active, cordoned or drained")
                    .at("availability")
            }
            change.availability = availability
        }
        if let text = patch.role {
            guard let pin = NodeRow.Pin(rawValue: text) else {
                throw Problem(.badRequest, "unknown role `\(text)`", hint: "use auto, voter or observer").at("role")
            }
            change.pin = pin
        }
        try Validation.node(patch)
        guard Set(node.labels.keys).union(change.labels.keys).count <= Validation.nodeLabelsMax else {
            throw Problem(.badRequest, "node `\(node.name)` cannot have more than \(Validation.nodeLabelsMax) labels")
                .at("labels")
        }
        (change.addTaints, change.removeTaints) = (patch.addTaints ?? [], patch.removeTaints ?? [])
        guard Set(node.taints).union(change.addTaints).count <= Validation.nodeTaintsMax else {
            throw Problem(.badRequest, "node `\(node.name)` cannot have more than \(Validation.nodeTaintsMax) taints")
                .at("add_taints")
        }
        if let texts = patch.publicAddresses { try await setPublicAddresses(texts, of: node) }
        try await backend.write(.setNode(change))
        return try await self.node(node.id.raw)
    }

    private func setPublicAddresses(_ texts: [String], of node: NodeRow) async throws {
        let addresses: [IPAddress] = try Problem.at("public_addresses", Self.publicAddresses(texts))
        try await backend.updateRecords(of: "the addresses of node `\(node.name)`") {
            let old = try await backend.state.read { try $0.get(NodeAddresses.records, node.id) }
            var record: NodeAddresses = old?.value ?? NodeAddresses()
            record.chosenPublic = addresses
            return (ChangeRecords([try NodeAddresses.records.put(node.id, record, over: old)]), ())
        }
    }

    /// A private address is allowed, because the clients may be in a company's network.
    private static func publicAddresses(_ texts: [String]) throws(Problem) -> [IPAddress] {
        guard texts.count <= NodeAddresses.addressesMax else {
            throw Problem(.badRequest, "a node can have at most \(NodeAddresses.addressesMax) public addresses")
        }
        var addresses: Set<IPAddress> = []
        for text in texts {
            let address: IPAddress? = IPAddress(text)
            let isUniqueLocal: Bool = address?.v6.map { $0.high >> 57 == 0x7e } ?? false
            guard let address, address.isPublic || address.v4?.isPrivate == true || isUniqueLocal else {
                throw Problem(
                    .badRequest, "invalid public address `\(Validation.shown(text))`",
                    hint: "specify the IP address at which clients reach the node, without a port, such as 203.0.113.5")
            }
            addresses.insert(address)
        }
        return addresses.sorted()
    }

    package func removeNode(_ nameOrID: String) async throws -> UInt64 {
        // An old state may still give the name to a node that was removed.
        try await backend.catchUp()
        let node = try await backend.nodeRow(nameOrID)
        guard try await backend.state.read({ try $0.nodes().count }) > 1 else {
            throw Problem(
                .conflict, "cannot remove node `\(node.name)`: it is the only node of its cluster",
                hint: "stop its daemon instead")
        }
        if let run = DryRun.current {
            _ = try backend.duties()
            throw try await backend.tried(.removeNode(NodeChange(node: node.id)), run)
        }
        if node.id == backend.identity.id, backend.core.status.isLeader {
            // A node cannot decide about its own removal.
            _ = try await backend.core.transferLeadership(to: nil)
        }
        // With its removal a node loses the connection that would bring the answer.
        let isOwn = node.id == backend.identity.id
        _ = try await backend.duties().ask(.removeNode(node.id)) { isOwn && backend.membership.isRemoved() }
        return backend.appliedIndex
    }
}
