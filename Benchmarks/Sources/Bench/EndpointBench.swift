// SPDX-License-Identifier: Apache-2.0
import ContainerNetwork
import Foundation
import Model

/// One endpoint that leaves the kernel's rules and comes back, among 10,000 services of three and among 10. The network is called
/// as a library, since no machine runs 30,000 containers: what a daemon takes to make the table from its state is not in it.
struct EndpointBench {
    let directory: String
    let report: Report
    let rounds: Int

    private struct Times {
        var leaves = Samples()
        var forgotten = Samples()
        var comes = Samples()
    }

    /// A node in a network namespace of its own.
    private struct Rules {
        var networking: KernelNetworking
        var table: BalancingTable
    }

    func run() throws {
        let names = ["hmbe-many", "hmbe-few"]
        func removeNamespaces() { for name in names { _ = try? Program.run(["ip", "netns", "del", name]) } }
        // Of a run that was killed.
        removeNamespaces()
        defer { removeNamespaces() }
        var nodes = [try prepare(names[0], services: 10_000), try prepare(names[1], services: 10)]
        var times = [Times(), Times()]
        for round in 0...rounds {
            for index in nodes.indices {
                let place = round * 997 % nodes[index].table.services.count
                let endpoint = nodes[index].table.services[place].endpoints.removeFirst()
                let leaves = try program(nodes[index])
                // Stale flows are forgotten before any further call is served.
                let networking = nodes[index].networking
                let forgotten = try Self.time { _ = await networking.twins() }
                nodes[index].table.services[place].endpoints.insert(endpoint, at: 0)
                let comes = try program(nodes[index])
                // The first round only warms up.
                guard round > 0 else { continue }
                times[index].leaves.add(leaves)
                times[index].forgotten.add(leaves + forgotten)
                times[index].comes.add(comes)
            }
        }
        report.row(
            "an endpoint leaves, of 10,000 services x 3: table -> rules in the kernel", unit: "ms",
            ours: times[0].leaves, peer: ("of 10 services", times[1].leaves), aim: "< 20")
        report.row(
            "the same, until its flows are forgotten", unit: "ms", ours: times[0].forgotten,
            peer: ("of 10 services", times[1].forgotten))
        report.row(
            "an endpoint comes, of 10,000 services x 3: table -> rules in the kernel", unit: "ms",
            ours: times[0].comes, peer: ("of 10 services", times[1].comes), aim: "< 20")
    }

    private func prepare(_ name: String, services: Int) throws -> Rules {
        try Program.run(["ip", "netns", "add", name])
        try Program.run(["ip", "-n", name, "link", "set", "lo", "up"])
        let networking = try KernelNetworking(
            dataDirectory: "\(directory)/\(name)", namespacePath: "/run/netns/\(name)")
        let ranges = AddressRanges.standard
        _ = try Self.time { try await networking.prepare(NodeNetwork(subnet: ranges.firstSubnet, ranges: ranges)) }
        let list = (0..<services).map { (number: Int) -> BalancedService in
            let first = 256 + number * 3
            return BalancedService(
                vip: ranges.virtual[number + 1], endpoints: (first..<first + 3).map { ranges.containers[$0] },
                ports: [])
        }
        let rules = Rules(networking: networking, table: BalancingTable(index: 1, services: list))
        _ = try program(rules)
        return rules
    }

    private func program(_ rules: Rules) throws -> Double {
        let (networking, table) = (rules.networking, rules.table)
        return try Self.time { _ = try await networking.program(table) }
    }

    /// - Returns: milliseconds.
    private static func time(_ body: @escaping @Sendable () async throws -> Void) throws -> Double {
        let done = DispatchSemaphore(value: 0)
        let failure = Failure()
        let began = now()
        Task {
            do { try await body() } catch { failure.keep(error) }
            done.signal()
        }
        done.wait()
        try failure.rethrow()
        return now() - began
    }
}
