// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Looking after what the engine made: somebody else may undo it.
extension NetworkEngine {
    struct Look: Sendable {
        /// What was put back, a line each.
        var done: [String] = []
        /// What keeps being undone, or cannot be put back.
        var reasons: [Reason] = []
        /// Somebody changed rules, or nobody looked at them for a while.
        var rulesChanged = false
        /// Nil before the node is prepared.
        var situation: NeededTraffic.Situation?
    }

    /// Between two looks at everything, whatever the kernel told.
    private static let thoroughInterval = Duration.seconds(30)

    /// Puts back what somebody removed. Costs a few calls while nothing changes.
    func look() throws(NetworkError) -> Look {
        guard let node else { return Look() }
        let handles = try handles()
        let own = handles.firewalls.reduce(0) { $0 &+ $1.transactions }
        let changes = handles.watch.take(own: own)
        for firewall in handles.firewalls { firewall.transactions = 0 }
        let now = ContinuousClock.now
        let isThorough = lastThoroughLook.map { now - $0 >= Self.thoroughInterval } ?? true
        if isThorough { lastThoroughLook = now }
        if changes.here || isThorough { try followUplink(handles) }
        var look = Look(rulesChanged: changes.rules || isThorough)
        for damage in try damages(handles, node, changes, isThorough: isThorough) {
            let what = damage.missing.joined(separator: ", ")
            if pace.allows(damage.subject, at: now) {
                do {
                    try repair(damage.part, handles, node)
                    pace.count(damage.subject, at: now)
                    let who =
                        changes.removers.isEmpty
                        ? "" : ", removed by \(changes.removers.sorted().joined(separator: ", "))"
                    look.done.append("\(what)\(who)")
                } catch {
                    look.reasons.append(
                        Reason(.networkFailed, "cannot restore \(what): \(error.message)", hint: error.hint))
                }
            } else {
                // Looked at again although nothing new happens to it.
                lastThoroughLook = nil
            }
            if pace.isFighting(damage.subject, at: now) {
                let who = changes.removers.isEmpty ? "something" : changes.removers.sorted().joined(separator: ", ")
                look.reasons.append(
                    Reason(
                        .networkFailed, "\(who) keeps removing \(what)",
                        hint:
                            "configure that program to ignore interfaces `\(LinkName.prefix)*`, routes of protocol "
                            + "\(Route.protocolNumber) and nftables table `\(Ruleset.table)`; the daemon "
                            + "restores them at increasing intervals"))
            }
        }
        do throws(NetworkError) {
            if staleFlows == .left { try forgetStaleFlows() }
        } catch {
            look.reasons.append(
                Reason(
                    .networkFailed, "cannot drop connections to removed endpoints: \(error.message)", hint: error.hint))
        }
        if let twinless { look.reasons.append(twinless) }
        if let overlap { look.reasons.append(overlap) }
        // Nothing is asked for before the services are known: what is published decides.
        if let state = handles.firewall.state {
            // What another program had may be free by now.
            if isThorough, !unrelayed.isEmpty { unrelayed = relay.serve(state.relayed, home(node)) }
            look.reasons += unrelayed.sorted { $0.key < $1.key }.map { port, why in
                Reason(
                    .portInUse, "cannot publish port \(port) over IPv6 on this node: \(why)",
                    hint: why == RelaySocket.isTaken
                        ? "run `ss -lnp 'sport = :\(port.number)'` to see which program uses the port" : nil)
            }
            if situation == nil || own > 0 || changes.here || isThorough {
                situation = try makeSituation(handles, node, state)
            }
            look.situation = situation
            // Not our link: whoever set it so may have had a reason.
            if let link = situation?.uplink, let setting = NodeSetup.missingForwarding(link) {
                look.reasons.append(
                    Reason(
                        .networkFailed,
                        "IP forwarding is disabled on interface \(link), which blocks published ports and outbound "
                            + "traffic from containers",
                        hint: "sysctl -w \(setting)"))
            }
        }
        return look
    }

    private func damages(
        _ handles: Handles, _ node: NodeNetwork, _ changes: ChangeWatch.Changes, isThorough: Bool
    ) throws(NetworkError) -> [Damage] {
        var damages: [Damage] = []
        var missing = try NodeSetup.missingSettings()
        if changes.here || !changes.inside.isEmpty || isThorough {
            let links = try handles.socket.links()
            let routes = try handles.socket.routes()
            let names = Dictionary(links.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
            let addresses = try handles.socket.addresses()
            missing += NodeSetup(node: node).missing(routes, addresses)
            missing += try handles.socket.missingRules(for: NodeSetup(node: node).ruledRanges)
            overlap = NodeSetup(node: node).lateOverlap(routes, links)
            var twinRoutes: [Route] = []
            if let twins = node.twins {
                missing += try TwinSetup(node: node, twins: twins).missing()
                twinRoutes = try NetlinkSocket(twins: twins).routes()
            }
            for (name, address) in attachments.sorted(by: { $0.key < $1.key }) {
                let attachment = makeAttachment(name, address, node)
                let isTold = names[name.description]?.peerNamespace.map { changes.inside.contains($0) } ?? true
                let insideToo = isThorough || isTold
                var found = try attachment.missing(names, routes, insideToo: insideToo)
                if found == nil, attachment.hasOtherFamilies() {
                    found = "the IPv6 configuration"
                } else if found == nil, let twins = node.twins {
                    found = try attachment.missing(names, twinRoutes, insideToo: insideToo, twins)
                }
                if let found {
                    damages.append(Damage(part: .container(name), missing: ["\(found) of task \(name.task)"]))
                }
            }
            // Without its address there is no overlay to put back, and the rest is still to be looked after.
            if let end = node.overlay, addresses.contains(where: { $0.address == end.address }) {
                let broken = try OverlaySetup(node: node).examine(handles.socket, remotes).broken
                let needed = (end.encryption == nil ? [] : [EncryptedLink.name]) + [OverlayDevice.name]
                let gone = needed.filter { names[$0] == nil }
                if !gone.isEmpty {
                    damages.append(Damage(part: .overlay, missing: gone.map { "interface \($0)" }))
                } else if !broken.isEmpty {
                    let ways = remotes.filter { broken.contains($0.id) }.map { "the overlay route to node \($0.name)" }
                    damages.append(Damage(part: .overlay, missing: ways))
                } else if let setting = NodeSetup.missingForwarding(OverlayDevice.name) {
                    damages.append(Damage(part: .overlay, missing: ["the setting \(setting)"]))
                }
            }
        }
        if !missing.isEmpty { damages.insert(Damage(part: .node, missing: missing), at: 0) }
        if changes.rules || isThorough {
            for firewall in handles.firewalls {
                if try firewall.isIntact(ruleset(node, firewall.family)) { continue }
                damages.append(
                    Damage(
                        part: .table(firewall.family), missing: ["the rules of nftables table \(firewall.family.table)"]
                    ))
            }
        }
        return damages
    }

    private func repair(_ part: Damage.Part, _ handles: Handles, _ node: NodeNetwork) throws(NetworkError) {
        switch part {
        case .node:
            try NodeSetup(node: node).ensure(handles.socket, isRepair: true)
            if let twins = node.twins { try TwinSetup(node: node, twins: twins).ensure() }
        case .table(let family):
            for firewall in handles.firewalls where firewall.family == family {
                try firewall.restore(ruleset(node, family), attachments: attachments)
            }
        case .overlay: _ = try connect(remotes)
        case .container(let name):
            guard let address = attachments[name] else { return }
            let attachment = makeAttachment(name, address, node)
            try attachment.ensure(handles.socket, source: node.subnet[1])
        }
    }

    private func makeSituation(
        _ handles: Handles, _ node: NodeNetwork, _ state: RuleState
    ) throws(NetworkError) -> NeededTraffic.Situation {
        // What is published on loopback alone needs nobody's leave.
        let ports = state.published.filter { $0.value.address.map { $0.value >> 24 != 127 } ?? true }.map {
            port, goal in
            PublishedPort(hostPort: port.number, containerPort: goal.containerPort, protocol: port.protocol)
        }
        return NeededTraffic.Situation(
            node: node, uplink: try uplink(handles, node), twinsUplink: try twinsUplink(handles, node),
            published: ports.sorted(), others: remotes.map(\.address).sorted(), web: webPorts,
            relayed: state.relayed.filter { $0.value.address == nil }.keys.sorted(),
            dns: servesPublicDNS ? [HostPort(53, protocol: .tcp), HostPort(53, protocol: .udp)] : [],
            arrivals: try arrivals(handles, node))
    }

    /// A VPN's firewall may accept the other nodes' addresses only on its own interface.
    private func arrivals(
        _ handles: Handles, _ node: NodeNetwork
    ) throws(NetworkError) -> [IPv4Address: NeededTraffic.Arrival] {
        guard let end = node.overlay, !remotes.isEmpty else { return [:] }
        let (links, addresses) = (try handles.socket.links(), try handles.socket.addresses())
        var found: [IPv4Address: NeededTraffic.Arrival] = [:]
        for (own, nodes) in Dictionary(grouping: remotes, by: { $0.source ?? end.address }) {
            // A missing address is reported elsewhere.
            guard let link = try? OverlayDevice.underlay(own, links: links, addresses: addresses) else { continue }
            for remote in nodes { found[remote.address] = NeededTraffic.Arrival(link: link.name, address: own) }
        }
        return found
    }

    /// The default route's link, else the one other nodes are reached through.
    private func uplink(_ handles: Handles, _ node: NodeNetwork) throws(NetworkError) -> String? {
        let main = try handles.socket.routes().filter { $0.destination.prefix == 0 && !$0.isOurs && $0.link != nil }
        let links = try handles.socket.links()
        if let index = main.min(by: { $0.metric < $1.metric })?.link { return links.first { $0.index == index }?.name }
        guard let end = node.overlay else { return nil }
        let addresses = try handles.socket.addresses()
        guard addresses.contains(where: { $0.address == end.address }) else { return nil }
        return try OverlayDevice.underlay(end.address, links: links, addresses: addresses).name
    }

    /// That of the default route of IPv6; nil also while containers have IPv4 alone.
    private func twinsUplink(_ handles: Handles, _ node: NodeNetwork) throws(NetworkError) -> String? {
        guard let twins = node.twins else { return nil }
        let ways = try NetlinkSocket(twins: twins).routes().filter { $0.leadsOut && !$0.isOurs && $0.link != nil }
        guard let index = ways.min(by: { $0.metric < $1.metric })?.link else { return nil }
        return try handles.socket.links().first { $0.index == index }?.name
    }

    /// - Returns: without an answer of the gateway, which takes time.
    func makeTrafficProbe() throws(NetworkError) -> TrafficProbe {
        let containers = attachments.sorted { $0.key < $1.key }.map { name, address in
            TrafficProbe.Container(name: name, address: address, path: folder.handle(name))
        }.filter { NetworkNamespace.exists($0.path) }
        let ways = try handles().socket.routes().filter { $0.destination.prefix == 0 && !$0.isOurs }
        var gateway: IPv4Address?
        if case .gateway(let address, _)? = ways.min(by: { $0.metric < $1.metric })?.target { gateway = address }
        return TrafficProbe(containers: Array(containers.prefix(2)), gateway: gateway)
    }

    /// Clients are to reach these ports of the node itself.
    func open(_ ports: [UInt16]) {
        guard ports != webPorts else { return }
        webPorts = ports
        situation = nil
    }

    func openPublicDNS(_ isOpen: Bool) {
        servesPublicDNS = isOpen
        situation = nil
    }

    /// Keeps out who pretends to be a container, or no longer.
    func close(_ isClosed: Bool) throws(NetworkError) {
        guard let node, isClosed != self.isClosed else { return }
        let handles = try handles()
        self.isClosed = isClosed
        try handles.firewall.restore(ruleset(node), attachments: attachments)
    }
}
