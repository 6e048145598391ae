// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Which of the name servers that a service names its node asks for it. Pure.
///
/// No rule holds the node back, so it asks only where the container itself could.
struct NameForwarding {
    private let guards: NetworkGuards?
    /// The containers behind each address of the cluster.
    private var behind: [IPv4Address: [IPv4Address]] = [:]

    /// As the service says it; nil when none is left that a node asks.
    static func named(by spec: ServiceSpec) -> OwnNameServers? {
        let servers = (spec.options?.dns ?? []).compactMap { IPAddress($0) }.filter(\.isAskedByNodes)
        return servers.isEmpty ? nil : OwnNameServers(overUDP: servers, overTCP: servers)
    }

    /// The same clients, each without the servers that it is itself or may not call.
    static func permitted(_ clients: [NameClient], _ balancing: BalancingTable) -> [NameClient] {
        guard clients.contains(where: { $0.servers != nil }) else { return clients }
        let forwarding = NameForwarding(clients, balancing)
        return clients.map { client in
            var permitted: NameClient = client
            permitted.servers = forwarding.servers(of: client)
            return permitted
        }
    }

    private init(_ clients: [NameClient], _ balancing: BalancingTable) {
        guards = balancing.guards
        for client in clients { behind[client.address] = [client.address] }
        for service in balancing.services { behind[service.vip] = service.endpoints }
    }

    private func servers(of client: NameClient) -> OwnNameServers? {
        let others = (client.servers?.overUDP ?? []).filter { containers(at: $0)?.contains(client.address) != true }
        guard !others.isEmpty else { return nil }
        return OwnNameServers(
            overUDP: others.filter { allows(client.address, $0, HostPort(53, protocol: .udp)) },
            overTCP: others.filter { allows(client.address, $0, HostPort(53, protocol: .tcp)) })
    }

    /// Nil outside of the cluster.
    private func containers(at server: IPAddress) -> [IPv4Address]? {
        switch server {
        case .v4(let address): return behind[address]
        case .v6(let address):
            // What may be the twin of an address is judged as that.
            guard address.high >> 56 == 0xfd, let value = UInt32(exactly: address.low) else { return nil }
            return behind[IPv4Address(value: value)]
        }
    }

    private func allows(_ caller: IPv4Address, _ server: IPAddress, _ port: HostPort) -> Bool {
        guard let guards else { return true }
        let limit = guards.limits.first { $0.addresses.contains(caller) }
        guard let callees = containers(at: server) else {
            if guards.confined.contains(caller) { return false }
            guard let limit else { return true }
            return limit.ranges.contains { $0.range.contains(server) && ($0.port ?? port) == port }
        }
        func has(_ address: IPv4Address, _ open: [IPv4Address], _ ports: [PortPeers]) -> Bool {
            open.contains(address) || ports.contains { $0.port == port && $0.addresses.contains(address) }
        }
        return callees.allSatisfy { callee in
            if let limit, !has(callee, limit.goals, limit.portGoals) { return false }
            guard let door = guards.guards.first(where: { $0.addresses.contains(callee) }) else {
                return guards.zones?.admits(caller, to: callee, port: port) ?? true
            }
            return has(caller, door.callers, door.portCallers)
        }
    }
}
