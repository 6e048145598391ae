// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerNetwork

@Suite struct `Rules of other programs` {
    private static let situation = NeededTraffic.Situation(
        node: NodeNetwork(
            subnet: IPv4Subnet(AddressRanges.standard.containers[0], prefix: 24), ranges: .standard,
            overlay: OverlayEnd(address: IPv4Address(value: 192 << 24 | 2 << 8 | 1))),
        uplink: "eth0", published: [PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)],
        others: [IPv4Address(value: 192 << 24 | 2 << 8 | 2)])

    private func stopped(_ rules: String) -> [String] {
        let filter = IptablesText.parse("*filter\n\(rules)\nCOMMIT\n", family: "ip")
        return Blockade.all(filter, NeededTraffic.all(Self.situation)).map {
            "\($0.culprit.rule ?? "policy"): \($0.stopped.map(\.description).joined(separator: ", "))"
        }
    }

    @Test func `a drop counts whatever another table accepts`() {
        let first = IptablesText.parse("*filter\n:FORWARD ACCEPT [0:0]\nCOMMIT\n", family: "ip")
        let second = IptablesText.parse("*mangle\n:FORWARD DROP [0:0]\nCOMMIT\n", family: "ip")
        var both = first
        both.chains.merge(second.chains) { $1 }
        let needed = NeededTraffic.all(Self.situation)
        expectEqual(Blockade.all(first, needed), [])
        expectEqual(Blockade.all(both, needed).map(\.culprit.chain.table), ["ip mangle"])
    }

    @Test func `chains are followed, and come back`() {
        expectEqual(
            stopped(
                """
                :FORWARD ACCEPT [0:0]
                :ours - [0:0]
                :deep - [0:0]
                -A FORWARD -j ours
                -A FORWARD -o eth0 -j REJECT --reject-with icmp-port-unreachable
                -A ours -i hm+ -g deep
                -A ours -j DROP
                -A deep -o hm+ -j ACCEPT
                """),
            [
                "-A FORWARD -o eth0 -j REJECT --reject-with icmp-port-unreachable: outbound traffic from containers",
                "-A ours -j DROP: published port 8080/tcp",
            ])
    }

    @Test func `what is not understood is not taken for a drop, and makes later ones doubtful`() {
        expectEqual(stopped(":FORWARD ACCEPT [0:0]\n-A FORWARD -m set --match-set bad src -j DROP"), [])
        expectEqual(stopped(":FORWARD DROP [0:0]\n-A FORWARD -m set --match-set good src -j ACCEPT"), [])
    }

    @Test func `chains that call one another without end are given up`() {
        expectEqual(stopped(":FORWARD ACCEPT [0:0]\n:a - [0:0]\n-A FORWARD -j a\n-A a -j a\n-A a -j a\n-A a -j a"), [])
    }

    @Test(arguments: ["", "{", "{}", "[1,", #"{"nftables": [{"rule": {}}]}"#, String(repeating: "[", count: 10_000)])
    func `lists that are cut off or strange are refused or empty`(text: String) {
        #expect((try? NftablesJSON.parse(text))?.isEmpty ?? true)
    }

    @Test func `other nodes are let in one by one`() {
        expectEqual(
            stopped(":INPUT DROP [0:0]\n-A INPUT -i hm+ -j ACCEPT"), ["policy: traffic from the node at 192.0.2.2"])
        let rules = UfwRules.wanted(Self.situation)
        #expect(rules.contains("allow from 192.0.2.2 to any port 4789 proto udp comment 'hivemind'"))
        let shown =
            (["Added user rules:"] + (rules + ["allow 22/tcp", "deny 1 comment 'hivemind old'"]).map { "ufw \($0)" })
            .joined(separator: "\n")
        expectEqual(UfwRules.steps(shown: shown, rules), [["delete", "deny", "1", "comment", "hivemind old"]])
        expectEqual(UfwRules.steps(shown: shown, []).count, rules.count + 1)
    }

    @Test func `ports published by IPv6 are opened as those of the node itself`() {
        var situation = Self.situation
        situation.relayed = [HostPort(8080, protocol: .tcp)]
        #expect(UfwRules.wanted(situation).contains("allow 8080/tcp comment 'hivemind: published ports'"))
        let rules = FirewalldRules.wanted(situation).flatMap(\.rules).map(\.text)
        #expect(
            rules.contains(
                #"rule family="ipv6" source address="::/0" port port="8080" protocol="tcp" accept"#), "\(rules)")
    }

    @Test(arguments: [("filter_FORWARD_POLICIES_pre", false), ("filter_FORWARD_POLICIES", true)])
    func `our links get a zone from firewalld 2 on`(chain: String, isNeeded: Bool) {
        var filter = PacketFilter()
        filter.chains[PacketFilter.ChainKey(table: "inet firewalld", name: chain)] = PacketFilter.Chain()
        expectEqual(FirewalldRules.needsZone(filter), isNeeded)
    }

    @Test func `a reload of firewalld is only safe when it forgets nothing`() {
        let permanent = "public\n  target: default\n  interfaces: \n  services: ssh\n"
        #expect(
            FirewalldRules.isSame(
                "public (active)\n  target: default\n  interfaces: eth0\n  services: ssh\n", permanent))
        #expect(!FirewalldRules.isSame("public\n  target: default\n  interfaces: \n  services: http ssh\n", permanent))
    }

    @Test(arguments: [(7, 500), (100, 3_000)] as [(Int, Int)])
    func `what is undone a few times, or after a while, is repaired at once`(_ times: Int, _ milliseconds: Int) {
        var pace = RepairPace()
        var now = ContinuousClock.now
        for _ in 0..<times {
            #expect(pace.allows("table", at: now))
            pace.count("table", at: now)
            #expect(!pace.isFighting("table", at: now))
            now += .milliseconds(milliseconds)
        }
    }

    @Test func `different faults of the node are paced each by itself`() {
        let setting = Damage(part: .node, missing: ["the setting net.ipv4.ip_forward=1"])
        let route = Damage(part: .node, missing: ["the route to 10.211.0.0/16"])
        #expect(setting.subject != route.subject)
    }

    @Test func `repairs slow down where something keeps undoing them, and begin anew after a while`() {
        var pace = RepairPace()
        let start = ContinuousClock.now
        var (now, repairs) = (start, 0)
        while now - start < .seconds(600) {
            if pace.allows("route", at: now) {
                pace.count("route", at: now)
                repairs += 1
            }
            now += .milliseconds(500)
        }
        #expect((18...26).contains(repairs) && pace.isFighting("route", at: now))
        #expect(pace.allows("table", at: now))
        #expect(!pace.isFighting("route", at: now + .seconds(120)) && pace.allows("route", at: now + .seconds(120)))
    }
}
