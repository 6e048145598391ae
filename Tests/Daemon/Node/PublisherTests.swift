// SPDX-License-Identifier: Apache-2.0
import Logging
import Model
import Testing

@testable import NodeAgent
@testable import SimulatedEffects

@Suite struct PublisherTests {
    @Test func `a port that another program had is published once it is free`() async throws {
        let network = SimulatedNetworking()
        var faults = Faults()
        faults.portsInUse = [80]
        network.setFaults(faults)
        let publisher = Publisher(
            networking: network, names: SimulatedNames(), log: Logger(label: "test"), retryInterval: .milliseconds(20),
            hasSharedIPv6: { false }, done: { _ in })
        let port = PublishedPort(hostPort: 80, containerPort: 80, protocol: .tcp)
        let vip = try #require(IPv4Address("10.211.0.1"))
        let table = BalancingTable(index: 3, services: [BalancedService(vip: vip, endpoints: [], ports: [port])])
        await withTaskGroup(of: Void.self) { group in
            group.addTask { try? await publisher.run() }
            defer { group.cancelAll() }
            publisher.publish(.empty, table)
            #expect(await eventually { publisher.refusedPorts == [port] })
            network.setFaults(Faults())
            #expect(await eventually { publisher.refusedPorts.isEmpty })
        }
    }
}
