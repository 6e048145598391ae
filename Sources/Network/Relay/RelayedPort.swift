// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Where a published port leads that is asked by IPv6.
struct RelayedPort: Hashable, Sendable {
    /// Nil: every one of the node.
    var address: IPv6Address?
    /// The service's VIP, or the only task there is.
    var goal: IPv4Address
    /// Of the container.
    var port: UInt16
    /// All containers it leads to.
    var endpoints: [IPv4Address] = []
    /// Who may call from elsewhere; nil: everybody.
    var clients: [IPv6Subnet]?
    /// A client always comes to the same container.
    var isBySource = false

    /// Programs of the node are asked nothing, as everywhere.
    func admits(_ client: IPv6Address) -> Bool {
        guard let clients, !IPAddress.v6(client).isLoopback else { return true }
        return clients.contains { $0.contains(client) }
    }

    /// The container whose turn it is, for a client that it is to see and can answer; nil: the kernel may choose, as none would
    /// see more than the node.
    func endpoint(_ turn: Int, for client: IPv6Address, _ home: RelayHome) -> IPv4Address? {
        // Addresses of one link (fe80::/10) are not passed on.
        guard !IPAddress.v6(client).isLoopback, client.high >> 54 != 0x3fa,
            endpoints.contains(where: { home.subnet.contains($0) })
        else { return nil }
        guard isBySource else { return endpoints[turn % endpoints.count] }
        let hash: UInt64 = (client.high ^ client.low) &* 0x9e37_79b9_7f4a_7c15
        return endpoints[Int(hash >> 33) % endpoints.count]
    }
}

extension PublishedPort {
    var isOnIPv4: Bool { hostAddress?.v6 == nil }
    var isOnIPv6: Bool { hostAddress?.v4 == nil }
}

extension RuleState {
    /// What is published on IPv6 addresses.
    var relayed: [HostPort: RelayedPort] {
        let guarding = guardsByAddress
        var found: [HostPort: RelayedPort] = [:]
        func add(
            _ port: PublishedPort, to goal: IPv4Address, _ endpoints: ArraySlice<IPv4Address>, isBySource: Bool
        ) {
            guard port.isOnIPv6 else { return }
            let asked = HostPort(port.containerPort, protocol: port.protocol)
            // All containers of a service have the same guard.
            let clients = endpoints.first.flatMap { guarding[$0] }.map { item in
                item.clients.filter { $0.port == nil || $0.port == asked }.compactMap(\.range.v6)
            }
            found[HostPort(port)] = RelayedPort(
                address: port.hostAddress?.v6, goal: goal, port: port.containerPort, endpoints: Array(endpoints),
                clients: clients, isBySource: isBySource)
        }
        for pin in pinned.values { add(pin.port, to: pin.endpoint, [pin.endpoint], isBySource: false) }
        for service in services {
            let endpoints = service.publicEndpoints.prefix(RuleElements.endpointsMax)
            for port in service.ports {
                add(port, to: service.vip, endpoints, isBySource: service.balance == .source)
            }
        }
        for (port, goal) in further {
            add(
                port, to: goal.vip, goal.endpoints.prefix(RuleElements.endpointsMax),
                isBySource: goal.balance == .source)
        }
        return found
    }

    private var guardsByAddress: [IPv4Address: NetworkGuard] {
        guard !guards.isEmpty else { return [:] }
        var published = Set(pinned.values.map(\.endpoint))
        for service in services where !service.ports.isEmpty { published.formUnion(service.endpoints.prefix(1)) }
        for goal in further.values { published.formUnion(goal.endpoints.prefix(1)) }
        var found: [IPv4Address: NetworkGuard] = [:]
        for item in guards.values {
            for address in item.addresses where published.contains(address) { found[address] = item }
        }
        return found
    }
}
