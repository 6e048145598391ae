// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Model
import Testing

@testable import ClusterCommands

struct CreationPlanTests {
    private func machine(_ host: String, own: String, dialed: String?, _ lines: String...) throws -> Machine {
        let usual = ["system Linux", "root yes", "identity \(host)", "name debian", "connection 192.0.2.1 5 \(own) 22"]
        return Machine(
            destination: try SSHDestination(host), facts: MachineFacts(usual + lines, now: Timestamp(milliseconds: 0)),
            dialedAddress: dialed.flatMap { IPv4Address($0) })
    }

    @Test func `a node gets the address that SSH dialed, unless it is a tunnel's or shared`() throws {
        let machines = [
            try machine("nat", own: "10.0.0.1", dialed: "203.0.113.1"),
            try machine("tunnel", own: "10.0.0.2", dialed: "127.0.0.1"),
            try machine("left", own: "10.0.0.3", dialed: "203.0.113.2"),
            try machine("right", own: "10.0.0.4", dialed: "203.0.113.2"),
            try machine("ipv6", own: "2001:db8::1", dialed: nil),
        ]
        let plan = CreationPlan(machines, WantedCluster(), nodes: nil)
        expectEqual(plan.problems, [])
        expectEqual(
            plan.servers.map { $0.address?.description }, ["203.0.113.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", nil])
    }

    @Test func `host names become valid and unique node names`() throws {
        let hosts = ["debian", "debian", "Web_1.example.com", "debian-2", "__"]
        let machines = try hosts.enumerated().map {
            try machine("h\($0)", own: "10.0.0.\($0)", dialed: nil, "name \($1)")
        }
        let plan = CreationPlan(machines, WantedCluster(), nodes: nil)
        expectEqual(plan.servers.map(\.newName), [nil, "debian-2", "web-1", "debian-2-2", "node"])
    }

    @Test func `two servers with one address are rejected`() throws {
        let machines = try ["a", "b"].map { try machine($0, own: "10.0.2.15", dialed: "127.0.0.1") }
        let plan = CreationPlan(machines, WantedCluster(), nodes: nil)
        expectEqual(plan.problems.map(\.message), ["a and b both have the address 10.0.2.15"])
    }

    @Test(arguments: [
        ("443", "docker-proxy", 0), ("80", "dockerd", 0), ("80", "nginx", 1), ("4483", "docker-proxy", 1),
    ])
    func `Docker may have the web ports`(port: String, program: String, problems: Int) throws {
        let facts = ["web-ports 80 443", "listener tcp \(port) 00000000 \(program)"]
        let server = try machine("a", own: "10.0.0.1", dialed: nil, facts[0], facts[1])
        expectEqual(ServerChecks(machine: server, wanted: WantedCluster(encrypts: false)).problems.count, problems)
    }

    @Test(arguments: [("3500007F", 0), ("00000000", 1), ("0100000A", 1), (String(repeating: "0", count: 32), 1)])
    func `a resolver on loopback does not take port 53`(address: String, problems: Int) throws {
        let server = try machine("a", own: "10.0.0.1", dialed: nil, "listener udp 53 \(address) named")
        let wanted = WantedCluster(servesDNS: true, encrypts: false)
        expectEqual(ServerChecks(machine: server, wanted: wanted).problems.count, problems)
    }
}
