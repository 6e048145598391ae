// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Everything the table in the kernel holds beyond its fixed part, as values: what the next change is made from.
struct RuleState: Equatable, Sendable {
    /// Sorted by VIP, so that two states are compared in one pass; with ports nobody else has.
    private(set) var services: [BalancedService] = []
    private(set) var pinned: [HostPort: PinnedPort] = [:]
    /// Ports whose number one of `services` already publishes on another address.
    private(set) var further: [PublishedPort: FurtherAddress] = [:]
    var attachments: [LinkName: IPv4Address] = [:]
    /// Of the table that holds it.
    var family = RuleFamily.v4
    /// By their numbers.
    private(set) var guards: [UInt32: NetworkGuard] = [:]
    private(set) var confined: Set<IPv4Address> = []
    /// By their numbers.
    private(set) var limits: [UInt32: NetworkLimit] = [:]
    private(set) var zones: NetworkZones?

    struct FurtherAddress: Equatable, Sendable {
        var vip: IPv4Address
        var endpoints: [IPv4Address]
        var balance: BalanceMode?
    }

    /// - Parameter refused: ports not to publish.
    /// - Returns: the state, and the ports left out because an earlier service (by VIP) has them.
    static func make(
        _ table: BalancingTable,
        attachments: [LinkName: IPv4Address],
        refused: Set<PublishedPort> = []
    ) -> (state: RuleState, doubled: [PublishedPort]) {
        var state = RuleState(attachments: attachments)
        var taken: [HostPort: [IPAddress?]] = [:]
        var doubled: [PublishedPort] = []
        var all = table.services
        if all.indices.dropFirst().contains(where: { all[$0].vip.value < all[$0 - 1].vip.value }) {
            all.sort { $0.vip.value < $1.vip.value }
        }
        state.services.reserveCapacity(all.count)
        for var service in all where state.services.last?.vip.value != service.vip.value {
            var kept: [PublishedPort] = []
            for port in service.ports where !refused.contains(port) {
                let others: [IPAddress?] = taken[HostPort(port)] ?? []
                if others.isEmpty {
                    kept.append(port)
                } else if port.hostAddress != nil, !others.contains(nil), !others.contains(port.hostAddress) {
                    state.further[port] = FurtherAddress(
                        vip: service.vip, endpoints: service.publicEndpoints, balance: service.balance)
                } else {
                    doubled.append(port)
                    continue
                }
                taken[HostPort(port)] = others + [port.hostAddress]
            }
            service.ports = kept
            state.services.append(service)
        }
        for pin in table.pinned where !refused.contains(pin.port) {
            if taken[HostPort(pin.port)] == nil {
                taken[HostPort(pin.port)] = [pin.port.hostAddress]
                state.pinned[HostPort(pin.port)] = pin
            } else {
                doubled.append(pin.port)
            }
        }
        for item in table.guards?.guards ?? [] { state.guards[item.number] = item }
        state.confined = Set(table.guards?.confined ?? [])
        for item in table.guards?.limits ?? [] { state.limits[item.number] = item }
        state.zones = table.guards?.zones
        return (state, doubled)
    }

    /// The elements that differ, on each side. Costs a comparison per service and strings only for what changed.
    func difference(to new: RuleState) -> (old: RuleElements, new: RuleElements) {
        var gone = RuleElements(family)
        var come = RuleElements(new.family)
        for change in changedServices(new) {
            if let service = change.old { gone.add(service) }
            if let service = change.new { come.add(service) }
        }
        for (port, pin) in pinned where new.pinned[port] != pin { gone.add(pin) }
        for (port, pin) in new.pinned where pinned[port] != pin { come.add(pin) }
        for (port, goal) in further where new.further[port] != goal { gone.add(port, goal) }
        for (port, goal) in new.further where further[port] != goal { come.add(port, goal) }
        for (link, address) in attachments where new.attachments[link] != address { gone.add(link, address) }
        for (link, address) in new.attachments where attachments[link] != address { come.add(link, address) }
        for (number, item) in guards where new.guards[number] != item { gone.add(item) }
        for (number, item) in new.guards where guards[number] != item { come.add(item) }
        for address in confined.subtracting(new.confined) { gone.add(confined: address) }
        for address in new.confined.subtracting(confined) { come.add(confined: address) }
        for (number, item) in limits where new.limits[number] != item { gone.add(item) }
        for (number, item) in new.limits where limits[number] != item { come.add(item) }
        if zones != nil { gone.addZoning() }
        if new.zones != nil { come.addZoning() }
        Self.compare(zones?.doors ?? [], new.zones?.doors ?? [], gone: { gone.add($0) }, come: { come.add($0) })
        Self.compare(zones?.members ?? [], new.zones?.members ?? [], gone: { gone.add($0) }, come: { come.add($0) })
        return (gone, come)
    }

    /// Reports the items that only one of two sorted lists has.
    private static func compare<Item: Comparable>(
        _ old: [Item], _ new: [Item], gone: (Item) -> Void, come: (Item) -> Void
    ) {
        guard old != new else { return }
        var rest: ArraySlice<Item> = new[...]
        for item in old {
            while let next = rest.first, next < item { come(rest.removeFirst()) }
            if rest.first == item { rest.removeFirst() } else { gone(item) }
        }
        rest.forEach(come)
    }

    /// Nil on the side that does not have it.
    private func changedServices(_ new: RuleState) -> [(old: BalancedService?, new: BalancedService?)] {
        var changes: [(old: BalancedService?, new: BalancedService?)] = []
        var next = 0
        for service in services {
            while next < new.services.count, new.services[next].vip.value < service.vip.value {
                changes.append((nil, new.services[next]))
                next += 1
            }
            guard next < new.services.count, new.services[next].vip.value == service.vip.value else {
                changes.append((service, nil))
                continue
            }
            if new.services[next] != service { changes.append((service, new.services[next])) }
            next += 1
        }
        for service in new.services[next...] { changes.append((nil, service)) }
        return changes
    }

    private func service(_ vip: IPv4Address) -> BalancedService? {
        var (low, high) = (0, services.count)
        while low < high {
            let middle = (low + high) / 2
            if services[middle].vip.value < vip.value { low = middle + 1 } else { high = middle }
        }
        return low < services.count && services[low].vip == vip ? services[low] : nil
    }

    var elements: RuleElements { RuleState().difference(to: self).new }

    /// The same for another table.
    func of(_ family: RuleFamily) -> RuleState {
        var state = self
        state.family = family
        return state
    }

    /// Whether a connection to a service may be led to this container.
    func isEndpoint(_ address: IPv4Address) -> Bool { services.contains { $0.endpoints.contains(address) } }

    /// Whether a client that tries again may come to another one.
    func hasDeputy(of address: IPv4Address) -> Bool {
        services.contains { $0.endpoints.count > 1 && $0.endpoints.contains(address) }
    }

    /// Chains that are needed.
    var chains: Set<BalanceChain> { elements.chains }

    /// Endpoints of published UDP ports and VIPs that may still have flows although `new` does not balance to them,
    /// or UDP ports whose flows so far went to the host itself.
    func leavesFlows(_ new: RuleState) -> Bool {
        for (old, next) in changedServices(new) {
            guard let next else { return true }
            let ports: [PublishedPort] = old?.ports ?? []
            if !Set(old?.endpoints ?? []).isSubset(of: next.endpoints) { return true }
            if old?.publicEndpoints.isEmpty == false, next.isStarting == true { return true }
            let known: Set<PublishedPort> = Set(ports)
            if !known.isSubset(of: next.ports) { return true }
            if next.ports.contains(where: { $0.protocol == .udp && !known.contains($0) }) { return true }
        }
        if further != new.further { return true }
        if pinned.contains(where: { new.pinned[$0.key] != $0.value }) { return true }
        return new.pinned.contains { $0.key.protocol == .udp && pinned[$0.key] == nil }
    }

    /// The endpoints that exclusive services lose in `new`.
    func deposed(by new: RuleState) -> [IPv4Address] {
        services.filter { $0.isExclusive == true }.flatMap { old in
            old.endpoints.filter { new.service(old.vip)?.endpoints.contains($0) != true }
        }
    }

    /// True for a UDP flow this state would not make: to an endpoint that left, or past the balancing to the host.
    ///
    /// TCP connections are left alone: they end when one of their ends does, and draining relies on it. But one that
    /// its endpoint never answered, as it is full or its node lost, is none yet: the client tries again a second later,
    /// and is then led to another.
    /// - Parameter own: addresses of this machine. What goes to the same port elsewhere, as every question to a name server,
    ///   has nothing to do with ours.
    func isStale(
        _ flow: Flow, published: [HostPort: Publication], ranges: AddressRanges, own: Set<IPv4Address>
    ) -> Bool {
        let isTCP = flow.protocolNumber == HostPort.tcpNumber
        guard isTCP ? !flow.isAnswered && flow.isTranslated : flow.protocolNumber == HostPort.udpNumber else {
            return false
        }
        if ranges.virtual.contains(flow.destination) {
            return service(flow.destination)?.endpoints.contains(flow.answering) != true
        }
        let port: HostPort = HostPort(flow.destinationPort, protocol: isTCP ? .tcp : .udp)
        let goal: Publication? =
            published[port].flatMap { $0.address == nil || $0.address == flow.destination ? $0 : nil }
            ?? further.first { HostPort($0.key) == port && $0.key.hostAddress?.v4 == flow.destination }.map {
                Publication(
                    endpoints: $0.value.endpoints, containerPort: $0.key.containerPort, address: flow.destination)
            }
        if flow.isTranslated {
            guard ranges.containers.contains(flow.answering) else { return false }
            return goal?.endpoints.contains(flow.answering) != true || goal?.containerPort != flow.answeringPort
        }
        return goal != nil && own.contains(flow.destination) && !ranges.containers.contains(flow.source)
            && (goal?.address != nil || !PortReservations.isExempt(flow.destination))
    }

    /// Where a published port leads.
    struct Publication: Equatable {
        var endpoints: [IPv4Address]
        var containerPort: UInt16
        /// Nil: every one of the node.
        var address: IPv4Address?
    }

    /// By IPv4.
    var published: [HostPort: Publication] {
        var found = pinned.filter { $0.value.port.isOnIPv4 }.mapValues {
            Publication(
                endpoints: [$0.endpoint], containerPort: $0.port.containerPort, address: $0.port.hostAddress?.v4)
        }
        for service in services {
            for port in service.ports where port.isOnIPv4 {
                found[HostPort(port)] = Publication(
                    endpoints: service.publicEndpoints, containerPort: port.containerPort, address: port.hostAddress?.v4
                )
            }
        }
        return found
    }
}

extension HostPort {
    static let tcpNumber: UInt8 = 6
    static let udpNumber: UInt8 = 17
}
