// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Model
import Testing

@testable import NodeAgent
@testable import SimulatedEffects
@testable import WebRouting

@Suite struct PublisherTests {
    @Test func `a container that may not call the outside waits for its rules`() async throws {
        let network = SimulatedNetworking()
        let publisher = Publisher(
            networking: network, names: SimulatedNames(), log: Logger(label: "test"), hasSharedIPv6: { false },
            done: { _ in })
        var table = BalancingTable(index: 3, services: [])
        table.guards = NetworkGuards(guards: [], confined: [IPv4Address(value: 1)], limits: [])
        publisher.publish(.empty, table)
        try await publisher.awaitLimits(of: IPv4Address(value: 2))
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try? await Task.sleep(for: .milliseconds(50))
                try? await publisher.run()
            }
            defer { group.cancelAll() }
            try await publisher.awaitLimits(of: IPv4Address(value: 1))
            expectEqual(network.table.index, 3)
        }
    }

    @Test func `a removed service keeps its address until the web proxy has left it`() async throws {
        let network = SimulatedNetworking()
        let web = WebObstacles(ports: WebPorts(http: 80, https: 443))
        let publisher = Publisher(
            networking: network, names: SimulatedNames(), log: Logger(label: "test"),
            proxied: { web.addresses(inUseBefore: $0) }, hasSharedIPv6: { false }, done: { _ in })
        func service(_ number: UInt32, ports: [PublishedPort] = []) -> BalancedService {
            BalancedService(vip: IPv4Address(value: number), endpoints: [IPv4Address(value: 10 + number)], ports: ports)
        }
        func routes(to number: UInt32) -> WebTable {
            let target = WebTarget(
                address: WebAddress(domain: "shop.test", path: "/"), spec: WebRouteSpec(app: "shop"),
                servers: [IPv4Address(value: number)], port: 80)
            return WebTable(targets: [target])
        }
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let before: [BalancedService] = [service(1, ports: [port]), service(2), service(3)]
        let during: [BalancedService] = [service(1), service(2)]
        let after: [BalancedService] = [service(2)]
        web.loaded(routes(to: 1), index: 3)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { try? await publisher.run() }
            defer { group.cancelAll() }
            publisher.publish(.empty, BalancingTable(index: 3, services: before))
            #expect(await eventually { publisher.indexInForce == 3 })
            publisher.publish(.empty, BalancingTable(index: 5, services: after))
            #expect(await eventually { network.table.index == 5 })
            expectEqual(network.table.services, during)
            expectEqual(publisher.indexInForce, 3)
            web.loaded(routes(to: 2), index: 4)
            #expect(await eventually { publisher.indexInForce == 5 })
            expectEqual(network.table.services, after)
        }
    }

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
