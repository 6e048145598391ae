// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Orchestrator

@Suite struct NameForwardingTests {
    private static let caller = IPv4Address(value: 0x0ad2_0002), server = IPv4Address(value: 0x0ad2_0003)

    /// Whom the node asks by UDP; nil for the servers of the host.
    private func asked(_ dns: [String], _ guards: NetworkGuards? = nil) -> [String]? {
        var spec = ServiceSpec(name: "a", image: "a")
        spec.options = ContainerOptions(dns: dns)
        let clients = [
            NameClient(address: Self.caller, app: ObjectKey(name: "a"), servers: NameForwarding.named(by: spec)),
            NameClient(address: Self.server, app: ObjectKey(name: "b")),
        ]
        let balancing = BalancingTable(index: 1, services: [], pinned: [], guards: guards)
        return NameForwarding.permitted(clients, balancing)[0].servers?.overUDP.map(\.description)
    }

    @Test func `the node asks neither itself nor the container that asks`() {
        expectEqual(asked(["127.0.0.1", "::1", "169.254.20.10", "10.210.0.2", "192.0.2.53"]), ["192.0.2.53"])
        expectEqual(asked(["127.0.0.1"]), nil)
    }

    @Test func `the node asks only whom the container may call`() throws {
        let all = ["10.210.0.3", "192.0.2.53", "198.51.100.53"]
        let range = OutsideRange(range: try #require(IPSubnet("192.0.2.0/24")), port: HostPort(53, protocol: .udp))
        let limit = NetworkLimit(number: 1, addresses: [Self.caller], goals: [], portGoals: [], ranges: [range])
        expectEqual(asked(all, NetworkGuards(guards: [], confined: [], limits: [limit])), ["192.0.2.53"])
        expectEqual(asked(all, NetworkGuards(guards: [], confined: [Self.caller], limits: [])), ["10.210.0.3"])
        let door = NetworkGuard(number: 1, addresses: [Self.server], callers: [], portCallers: [], clients: [])
        expectEqual(asked(["10.210.0.3"], NetworkGuards(guards: [door], confined: [], limits: []))?.isEmpty, true)
    }
}
