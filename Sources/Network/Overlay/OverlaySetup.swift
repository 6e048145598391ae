// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Brings this node's end of the overlay, and what leads to the other nodes, to the wanted state from whatever is there.
struct OverlaySetup {
    let node: NodeNetwork

    /// The device and what it was made of; nil, and none there, for a node that is alone. Entries of a device that was
    /// right stay.
    func ensureDevice(_ socket: borrowing NetlinkSocket) throws(NetworkError) -> (index: Int32, device: OverlayDevice)?
    {
        guard let end = node.overlay else {
            try Self.removeDevice(socket)
            return nil
        }
        let underlay = try OverlayDevice.underlay(
            of: end, links: try socket.links(), addresses: try socket.addresses())
        let encrypted = try ensureEncryption(socket, end, underlay)
        // Read now: the device goes with the link it sends through.
        let links = try socket.links()
        let wanted = try OverlayDevice(end, subnet: node.subnet, underlay: underlay, encrypted: encrypted)
        let found = links.first { $0.name == OverlayDevice.name }
        var index = found?.index
        switch wanted.step(from: found) {
        case .keep: break
        case .correct:
            if let found {
                if found.mtu != wanted.mtu { try socket.setMTU(found.index, wanted.mtu) }
                // Last: a device that is up has the right MTU.
                if !found.isUp { try socket.setUp(found.index) }
            }
        case .move:
            try socket.moveTunnel(to: wanted.tunnel)
            if let found { try socket.setMTU(found.index, wanted.mtu) }
        case .replace, .add:
            if let error = OverlayDevice.conflict(wanted.tunnel, links: links) { throw error }
            if let found { try socket.deleteLink(found) }
            try add(wanted, socket)
            index = try socket.link(named: OverlayDevice.name)?.index
        }
        guard let index else { throw .disappeared(OverlayDevice.name) }
        try settings()
        return (index, wanted)
    }

    /// - Returns: the link that encrypts what the device sends; nil, and none there, where nothing is encrypted.
    private func ensureEncryption(
        _ socket: borrowing NetlinkSocket, _ end: OverlayEnd, _ underlay: Link
    ) throws(NetworkError) -> Link? {
        guard let encryption = end.encryption else {
            if let old = try socket.link(named: EncryptedLink.name) { try socket.deleteLink(old) }
            return nil
        }
        do throws(NetworkError) {
            _ = try OverlayDevice.mtu(end, underlay: underlay)
            return try EncryptedLink(encryption: encryption, subnet: node.subnet).ensure(socket, underlay: underlay)
        } catch {
            // A device that sends without encryption must not stay in an encrypted cluster.
            if encryption.stage == .on, let old = try socket.link(named: OverlayDevice.name),
                old.tunnel?.local != node.subnet.network
            {
                try socket.deleteLink(old)
            }
            throw error
        }
    }

    private func add(_ device: OverlayDevice, _ socket: borrowing NetlinkSocket) throws(NetworkError) {
        do throws(NetworkError) { try socket.addTunnel(device) } catch {
            var error = error
            switch error.errno {
            case EADDRINUSE:
                error.message = "UDP port \(device.tunnel.port) is in use by another program on this node"
                error.hint =
                    "find the program with `ss -ulnp sport = \(device.tunnel.port)` and stop it, or use another "
                    + "overlay port for the cluster"
            case EEXIST:
                // Moved to another namespace, a device keeps its network taken in the one of its underlay.
                error.message += ", for network \(device.tunnel.identifier) on UDP port \(device.tunnel.port)"
                error.hint =
                    "another VXLAN device uses this network and port, possibly in another network namespace: run `ip "
                    + "-d link show type vxlan`"
            case EOPNOTSUPP: error.hint = "this kernel does not support VXLAN: load the `vxlan` module"
            default: break
            }
            throw error
        }
    }

    /// The kernel uses the stricter of the link's and the general value for most of these.
    private func settings() throws(NetworkError) {
        try Sysctl.set("ipv4/conf/\(OverlayDevice.name)/forwarding", "1")
        // Nobody can speak for containers of a node that are not reached through the overlay.
        try Sysctl.set("ipv4/conf/\(OverlayDevice.name)/rp_filter", "1")
        try Sysctl.set("ipv4/conf/\(OverlayDevice.name)/send_redirects", "0")
        try Sysctl.setIPv6(OverlayDevice.name, node.twins != nil)
    }

    /// Its entries go with it, and the link that encrypts for it.
    static func removeDevice(_ socket: borrowing NetlinkSocket) throws(NetworkError) {
        for name in [OverlayDevice.name, EncryptedLink.name] {
            if let link = try socket.link(named: name) { try socket.deleteLink(link) }
        }
    }

    /// Leads to `nodes` and no others; what is right already is not touched.
    /// - Parameter device: index of the node's end.
    /// - Throws: `.overlap` before anything is changed when a route of the host is in the way.
    func connect(
        _ socket: borrowing NetlinkSocket,
        device: Int32,
        _ nodes: [RemoteNode]
    ) throws(NetworkError) -> [RefusedNode] {
        let links = try socket.links()
        let plan = OverlayPlan(node, device: device, encrypted: encryptedLink(links)?.index, nodes)
        let names = links.namesByIndex
        let routes = try socket.routes()
        if let error = NodeSetup.overlap(node.ranges, routes: routes, linkNames: names, isFixed: true) { throw error }
        if let encryption = node.overlay?.encryption {
            try EncryptedLink(encryption: encryption, subnet: node.subnet).connect(plan.peers)
        }
        let found = try entries(socket, device, routes: routes, names)
        for step in found.steps(to: plan.entriesOfIPv4) { try perform(step, socket, device) }
        if let twins = node.twins {
            let socket = try NetlinkSocket(twins: twins)
            let found = try entries(socket, device, routes: try socket.routes(), names)
            for step in found.steps(to: plan.entries) { try perform(step, socket, device) }
        }
        return plan.refused
    }

    /// The device's port and the nodes that it sends to. They come from the kernel, so a restarted daemon knows them at once.
    func senders(_ socket: borrowing NetlinkSocket, _ nodes: [RemoteNode]) throws(NetworkError) -> OverlaySenders {
        guard let device = try socket.link(named: OverlayDevice.name), let tunnel = device.tunnel else {
            return OverlaySenders()
        }
        let stage = node.overlay?.encryptionStage ?? .off
        var senders = OverlaySenders(port: tunnel.port, encryptedPort: node.overlay?.encryption?.end.port)
        guard stage.acceptsUnencrypted else { return senders }
        for case .to(let address) in try forwardings(socket, device.index).values
        where !node.ranges.containers.contains(address) { senders.addresses.insert(address) }
        guard stage == .switching else { return senders }
        // The entries now lead into the tunnels, but other nodes may not have switched yet.
        let peers = (try? WireGuardSocket().device(EncryptedLink.name))?.peers.values.compactMap(\.endpoint) ?? []
        senders.addresses.formUnion(nodes.map(\.address) + peers.map(\.address))
        return senders
    }

    private func encryptedLink(_ links: [Link]) -> Link? {
        node.overlay?.encryption == nil ? nil : links.first { $0.name == EncryptedLink.name }
    }

    /// What is there now.
    private func entries(
        _ socket: borrowing NetlinkSocket,
        _ device: Int32,
        routes: [Route],
        _ names: [Int32: String]
    ) throws(NetworkError) -> OverlayEntries {
        OverlayEntries(
            forwardings: try forwardings(socket, device),
            neighbours: try neighbours(socket, device),
            routes: Set(routes.filter { isOverlay($0, names) })
        )
    }

    /// Nodes that something is missing for, or wrong; changes nothing.
    /// - Returns: with it, what probes are to be sent with.
    func examine(
        _ socket: borrowing NetlinkSocket,
        _ nodes: [RemoteNode]
    ) throws(NetworkError) -> (broken: Set<NodeID>, conditions: OverlayDiagnosis.Conditions) {
        guard let end = node.overlay else {
            throw NetworkError(
                .invalid, "this node is not connected to the overlay network, so there is nothing to test")
        }
        let links = try socket.links()
        let underlay = try OverlayDevice.underlay(of: end, links: links, addresses: try socket.addresses())
        let encrypted = encryptedLink(links)
        let wanted = try OverlayDevice(end, subnet: node.subnet, underlay: underlay, encrypted: encrypted)
        let conditions = OverlayDiagnosis.Conditions(
            overlay: end, link: underlay.name, linkMTU: underlay.mtu, mtu: wanted.mtu)
        let found = links.first { $0.name == OverlayDevice.name }
        var device = WireGuardDevice()
        var isWhole = true
        if let encryption = end.encryption {
            let there = try EncryptedLink(encryption: encryption, subnet: node.subnet).look(
                encrypted, underlay: underlay)
            device = there ?? device
            isWhole = there != nil
        }
        guard let found, isWhole, wanted.step(from: found) == .keep else { return (Set(nodes.map(\.id)), conditions) }
        let names = links.namesByIndex
        var there = [try entries(socket, found.index, routes: try socket.routes(), names)]
        if let twins = node.twins {
            let socket = try NetlinkSocket(twins: twins)
            there.append(try entries(socket, found.index, routes: try socket.routes(), names))
        }
        let broken = nodes.filter { remote in
            // Its own entries alone: what others lack is theirs.
            let plan = OverlayPlan(node, device: found.index, encrypted: encrypted?.index, [remote])
            let needed = plan.entries
            // Where packets come from is learned: a node with several addresses may answer from another one.
            if plan.peers.contains(where: { device.peers[$0.key]?.allowed != $0.value.allowed })
                || !there[0].routes.isSuperset(of: plan.encryptedRoutes)
                || end.encryptionStage.sendsEncrypted && remote.encrypted == nil
            {
                return true
            }
            return there.contains { there in
                !there.routes.isSuperset(of: needed.routes)
                    || needed.forwardings.contains { there.forwardings[$0.key] != $0.value }
                    || needed.neighbours.contains { there.neighbours[$0.key] != $0.value }
            }
        }
        return (Set(broken.map(\.id)), conditions)
    }

    private func forwardings(
        _ socket: borrowing NetlinkSocket,
        _ device: Int32
    ) throws(NetworkError) -> [HardwareAddress: OverlayEntries.Forwarding] {
        var found: [HardwareAddress: OverlayEntries.Forwarding] = [:]
        for entry in try socket.neighbours(AF_BRIDGE, link: device) {
            guard let hardware = entry.hardware else { continue }
            let isPlain = entry.isPermanent && !entry.isDiverted && found[hardware] == nil
            if isPlain, let address = entry.address {
                found[hardware] = .to(address)
            } else {
                found[hardware] = .other
            }
        }
        return found
    }

    private func neighbours(
        _ socket: borrowing NetlinkSocket,
        _ device: Int32
    ) throws(NetworkError) -> [IPv4Address: HardwareAddress] {
        var found: [IPv4Address: HardwareAddress] = [:]
        for entry in try socket.neighbours(AF_INET, link: device) where entry.isPermanent {
            if let address = entry.address { found[address] = entry.hardware }
        }
        return found
    }

    /// Ours, and neither a container's nor the node's own: what an earlier list of nodes left is among them.
    private func isOverlay(_ route: Route, _ names: [Int32: String]) -> Bool {
        guard route.isOurs else { return false }
        if let name = route.link.flatMap({ names[$0] }), LinkName(link: name) != nil { return false }
        let own = node.twins.map { TwinSetup(node: node, twins: $0).wantedRoutes } ?? NodeSetup(node: node).wantedRoutes
        return !own.contains {
            $0.destination == route.destination && $0.table == route.table && $0.metric == route.metric
        }
    }

    private func perform(
        _ step: OverlayEntries.Step,
        _ socket: borrowing NetlinkSocket,
        _ device: Int32
    ) throws(NetworkError) {
        switch step {
        case .deleteRoute(let route): try socket.deleteRoute(route)
        case .setForwarding(let hardware, let address):
            try socket.setForwarding(hardware, to: address, link: device)
        case .setNeighbour(let address, let hardware): try socket.setNeighbour(address, hardware, link: device)
        case .setRoute(let route): try socket.setRoute(route)
        case .deleteNeighbour(let address): try socket.deleteNeighbour(address, link: device)
        case .deleteForwarding(let hardware): try socket.deleteForwarding(hardware, link: device)
        }
    }
}
