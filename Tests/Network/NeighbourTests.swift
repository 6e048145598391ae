// SPDX-License-Identifier: Apache-2.0
import CLinux
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

/// What Docker 20.10 writes when it starts.
private let docker = """
    *filter
    :INPUT ACCEPT [0:0]
    :FORWARD DROP [0:0]
    :OUTPUT ACCEPT [0:0]
    :DOCKER - [0:0]
    :DOCKER-ISOLATION-STAGE-1 - [0:0]
    :DOCKER-ISOLATION-STAGE-2 - [0:0]
    :DOCKER-USER - [0:0]
    -A FORWARD -j DOCKER-USER
    -A FORWARD -j DOCKER-ISOLATION-STAGE-1
    -A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
    -A FORWARD -o docker0 -j DOCKER
    -A FORWARD -i docker0 ! -o docker0 -j ACCEPT
    -A FORWARD -i docker0 -o docker0 -j ACCEPT
    -A DOCKER-ISOLATION-STAGE-1 -i docker0 ! -o docker0 -j DOCKER-ISOLATION-STAGE-2
    -A DOCKER-ISOLATION-STAGE-1 -j RETURN
    -A DOCKER-ISOLATION-STAGE-2 -o docker0 -j DROP
    -A DOCKER-ISOLATION-STAGE-2 -j RETURN
    -A DOCKER-USER -j RETURN
    COMMIT

    """

/// - Parameter program: `iptables` or `ip6tables`.
private func startDocker(_ node: TestNode, _ program: String) throws {
    let rules = "\(node.folder).rules"
    let text = docker
    let file = try #require(fopen(rules, "we"))
    fputs(text, file)
    fclose(file)
    defer { unlink(rules) }
    try node.run("/usr/sbin/\(program)-nft-restore", [rules])
}

/// The table of `/etc/nftables.conf` that many write: nothing comes in or through.
private let byHand = """
    table inet filter {
        chain input {
            type filter hook input priority 0; policy drop;
            ct state vmap { established : accept, related : accept, invalid : drop }
            iifname lo accept
            icmp type echo-request accept
            tcp dport { 22, 80 } accept
        }
        chain forward {
            type filter hook forward priority 0; policy drop;
            ct state established,related accept
        }
    }
    """

private func firewalldBus(_ socket: String) -> String {
    """
    <!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN"
      "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
    <busconfig><type>system</type><listen>unix:path=\(socket)</listen><auth>EXTERNAL</auth>
      <policy context="default"><allow user="*"/><allow own="*"/><allow send_type="method_call"/>
        <allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>
    """
}

/// For a thread whose programs have settings of their own.
private func ownMount(_ source: String, at target: String) -> @Sendable () throws(NetworkError) -> Void {
    { () throws(NetworkError) in
        guard hm_unshare_mounts() == 0, mount(source, target, nil, UInt(MS_BIND), nil) == 0 else {
            throw .system("cannot mount \(source)", errno: errno)
        }
    }
}

extension HostFirewall {
    /// On the thread that starts programs of the host, with its network and its mounts.
    func run(_ name: String, _ arguments: String...) throws {
        guard let program = HostProgram(name) else { throw TestFailure("there is no \(name)") }
        try program.checked(arguments)
    }
}

/// A node with two containers, a published one of them, and the world outside, which knows the way to the containers.
private final class Traffic {
    let node: TestNode
    let a: Container
    let b: Container
    private let servers: [EchoServer]

    init(_ node: TestNode, _ networking: KernelNetworking) async throws {
        self.node = node
        (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
        servers = [
            try EchoServer("names", .udp, in: node.inside, 53, address: AddressRanges.nameServer),
            try EchoServer("names", in: node.inside, 53, address: AddressRanges.nameServer),
            try EchoServer("a", in: a.namespace, 80), try EchoServer("a", in: a.namespace, 81),
            try EchoServer("out", in: node.outside, 443),
        ]
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [port])
        try await expectEqual(networking.program(BalancingTable(index: 1, services: [service])), [])
        try node.ip("route add \(node.network.ranges.containers) via \(TestNode.nodeAddress)", in: node.outside)
    }

    /// What does not work, by name. All at once: what is dropped takes its time.
    var failures: Set<String> {
        get async throws {
            let (a, b, node, vip) = (self.a, self.b, self.node, self.node.vip(2))
            let ways: [(String, Socket.Kind, String, IPv4Address, UInt16)] = [
                ("names over UDP", .udp, a.namespace, AddressRanges.nameServer, 53),
                ("names over TCP", .tcp, a.namespace, AddressRanges.nameServer, 53),
                ("containers", .tcp, b.namespace, a.address, 80), ("VIP", .tcp, b.namespace, vip, 80),
                ("out", .tcp, a.namespace, TestNode.outsideAddress, 443),
                ("published", .tcp, node.outside, TestNode.nodeAddress, 8080),
            ]
            return try await withThrowingTaskGroup(of: String?.self) { group in
                for (what, kind, namespace, address, port) in ways {
                    group.addTask {
                        try await NetworkThread.runAside {
                            (try? ask(kind, from: namespace, address, port)) == nil ? what : nil
                        }
                    }
                }
                return try await group.reduce(into: []) { if let what = $1 { $0.insert(what) } }
            }
        }
    }

    /// Whether a port that nobody published is reached from outside.
    var isOpen: Bool { (try? ask(from: node.outside, a.address, 81)) != nil }
}

extension RealNetwork {
    @Suite struct `Beside other programs` {
        @Test func `what nobody published is closed to machines with a route, also where there is no firewall`()
            async throws
        {
            try await TestNode.with { node, networking in
                let traffic = try await Traffic(node, networking)
                #expect(try await traffic.failures == [] && !traffic.isOpen)
                // The node itself and its containers go on to reach it.
                for place in [node.inside, traffic.b.namespace] {
                    try expectEqual(ask(from: place, traffic.a.address, 81).server, "a")
                }
            }
        }

        @Test(.enabled(if: HostProgram("iptables-nft-restore") != nil, "needs iptables"))
        func `Docker lets containers through, and still after it wrote its rules anew`() async throws {
            try await TestNode.with { node, networking in
                let traffic = try await Traffic(node, networking)
                try await expectEqual(traffic.failures, [])
                for _ in 0..<2 {
                    try startDocker(node, "iptables")
                    try await expectEqual(traffic.failures, ["containers", "VIP", "out", "published"])
                    let care = try await networking.tend()
                    #expect(care.opened.count == 1 && care.obstacles == [], "\(care)")
                    #expect(try await traffic.failures == [] && !traffic.isOpen)
                    try await expectEqual(networking.tend(), NetworkCare())
                }
                // Whoever writes rules there has the first word.
                try node.run(
                    "/usr/sbin/iptables-nft", ["-I", "DOCKER-USER", "-p", "tcp", "--dport", "80", "-j", "DROP"])
                let care = try await networking.tend()
                #expect(care.opened == [] && care.obstacles.count == 1, "\(care)")
                expectEqual(care.obstacles.first?.hint, "iptables -D DOCKER-USER -p tcp -m tcp --dport 80 -j DROP")

                try await node.hostFirewall.withdrawHere()
                try await expectEqual(traffic.failures, ["containers", "VIP", "out", "published"])
            }
        }

        @Test(.enabled(if: HostProgram("ip6tables-nft-restore") != nil, "needs ip6tables"))
        func `Docker lets containers through by IPv6, too`() async throws {
            let twins = IPv6Twins(clusterID: "c1")
            try await TestNode.with(twins: twins) { node, networking in
                try node.joinByIPv6()
                try node.ip("route add default via \(TestNode.outsideIPv6)")
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let servers = try [a.namespace, node.outside].map { try EchoServer("s", in: $0, 80, isIPv6: true) }
                try await expectEqual(networking.program(BalancingTable(index: 1, services: [])), [])
                func reaches(_ address: IPv6Address) -> Bool { (try? ask(from: b.namespace, address, 80)) != nil }
                try await eventually { reaches(TestNode.outsideIPv6) }
                try startDocker(node, "ip6tables")
                #expect(!reaches(twins[a.address]))
                let care = try await networking.tend()
                #expect(care.opened.count == 1 && care.obstacles == [], "\(care)")
                #expect(reaches(twins[a.address]) && reaches(TestNode.outsideIPv6))
                try await expectEqual(networking.tend(), NetworkCare())
                try await node.hostFirewall.withdrawHere()
                #expect(!reaches(TestNode.outsideIPv6))
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `rules that nobody keeps are left alone, and named with the command that helps`() async throws {
            try await TestNode.with { node, networking in
                let traffic = try await Traffic(node, networking)
                try node.run("/usr/sbin/nft", [byHand])
                let broken = try await traffic.failures
                expectEqual(broken, ["names over UDP", "names over TCP", "containers", "VIP", "out", "published"])
                let care = try await networking.tend()
                expectEqual(care.opened, [])
                expectEqual(care.restored, [])
                try await expectEqual(traffic.failures, broken)
                expectEqual(
                    care.obstacles.map(\.message),
                    [
                        "the firewall on this node blocks DNS lookups from containers: the policy of chain `input` "
                            + "of table `inet filter`",
                        "the firewall on this node blocks traffic between containers, outbound traffic from "
                            + "containers and published port 8080/tcp: the policy of chain `forward` of table "
                            + "`inet filter`",
                    ])
                // A table that is switched off stops nothing.
                try node.run("/usr/sbin/nft", ["add table inet filter { flags dormant; }"])
                try await expectEqual(networking.tend(), NetworkCare())
                try node.run("/usr/sbin/nft", ["add table inet filter"])
                try await expectEqual(networking.tend().obstacles, care.obstacles)
                for reason in care.obstacles { try node.run("/bin/sh", ["-ec", reason.hint ?? "false"]) }
                #expect(try await traffic.failures == [] && !traffic.isOpen)
                try await expectEqual(networking.tend(), NetworkCare())
            }
        }

        @Test(
            .enabled(
                if: HostProgram("firewall-cmd") != nil && HostProgram("dbus-daemon") != nil,
                "needs firewalld; run scripts/setup firewalld"))
        func `firewalld gets policies that open what containers need, and loses them again`() async throws {
            let folder = try TemporaryDirectory("firewalld")
            defer { folder.remove() }
            let copy = folder.file("etc")
            try await Shell.run(["cp", "-a", "/etc/firewalld", copy]).checked()
            _ = try folder.write(firewalldBus(folder.file("bus")), to: "bus.conf")
            setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=\(folder.file("bus"))", 1)
            defer { unsetenv("DBUS_SYSTEM_BUS_ADDRESS") }
            try await TestNode.with { node, networking in
                let traffic = try await Traffic(node, networking)
                let firewall = node.hostFirewall
                let start = """
                    cd \(folder.path)
                    dbus-daemon --config-file=bus.conf --nofork --nopidfile >bus.log 2>&1 & echo $! >pids
                    for i in $(seq 100); do [ -S bus ] && break; sleep 0.1; done
                    unshare -m sh -c 'mount --bind etc /etc/firewalld; exec firewalld --nofork --nopid' >firewalld.log 2>&1 &
                    echo $! >>pids
                    for i in $(seq 100); do firewall-cmd --state >/dev/null 2>&1 && exit 0; sleep 0.1; done
                    cat firewalld.log; exit 1
                    """
                try await firewall.run("sh", "-c", start)
                func stop() async throws { try await firewall.run("sh", "-c", "kill $(tac \(folder.file("pids")))") }
                do {
                    try await expectEqual(traffic.failures, ["names over UDP", "names over TCP", "containers", "out"])
                    let care = try await networking.tend()
                    #expect(care.opened.count == 1 && care.obstacles == [], "\(care)")
                    #expect(try await traffic.failures == [] && !traffic.isOpen)
                    try await firewall.run("firewall-cmd", "--reload")
                    try await expectEqual(traffic.failures, [])
                    try await expectEqual(networking.tend(), NetworkCare())
                    try await firewall.withdrawHere()
                    #expect(try await !firewall.output("firewall-cmd", "--get-policies").contains("hivemind"))
                } catch {
                    try await stop()
                    throw error
                }
                try await stop()
            }
        }

        @Test func `whatever somebody removes is there again, and open connections go on`() async throws {
            try await TestNode.with { node, networking in
                let traffic = try await Traffic(node, networking)
                _ = try await networking.tend()
                let open = try Socket(.tcp, in: node.outside)
                try open.connect(TestNode.nodeAddress, 8080)
                let (a, range) = (traffic.a, node.network.ranges.virtual)
                let damages: [(String, String)] = [
                    ("nft flush ruleset", node.inside), ("nft flush table inet hivemind", node.inside),
                    ("nft flush chain inet hivemind nat_postrouting", node.inside),
                    ("nft add table inet hivemind '{ flags dormant; }'", node.inside),
                    ("nft flush map inet hivemind hostport", node.inside),
                    ("nft delete element inet hivemind hairpin '{ \(a.address) . \(a.address) }'", node.inside),
                    // A saved rule set has the elements of its time.
                    (
                        "saved=$(nft list ruleset); "
                            + "printf 'flush ruleset\\n%s\\n' \"$saved\" | nft -f -", node.inside
                    ),
                    ("echo 0 >/proc/sys/net/ipv4/ip_forward", node.inside),
                    ("echo 0 >/proc/sys/net/ipv4/conf/all/route_localnet", node.inside),
                    ("echo 0 >/proc/sys/net/ipv4/conf/hma/forwarding", node.inside),
                    ("ip route del \(range)", node.inside), ("ip addr del 169.254.20.10/32 dev lo", node.inside),
                    ("ip route del \(a.address)", node.inside), ("ip link set hma down", node.inside),
                    ("ip route del default", a.namespace), ("ip addr del \(a.address)/32 dev eth0", a.namespace),
                    ("ip link set eth0 down", a.namespace),
                    // The address has the container looked at before the next thorough look.
                    ("ip neigh flush dev eth0 nud all; ip addr add 127.0.0.2/8 dev lo", a.namespace),
                ]
                for (command, namespace) in damages {
                    try node.run("/bin/sh", ["-ec", "PATH=/usr/sbin:/usr/bin:/bin; \(command)"], in: namespace)
                    let care = try await networking.tend()
                    expectEqual(care.restored.count, 1, "\(command): \(care)")
                    // The kernel takes up to a second to tell that a link is up when many come and go.
                    try await eventually("traffic goes on after `\(command)`") { try await traffic.failures == [] }
                    try expectEqual(open.exchange("still there").server, "a", "\(command)")
                    try await expectEqual(networking.tend(), NetworkCare(), "\(command)")
                }
                // What others do to their own tables is no damage, also after ours has changed.
                let second = BalancedService(vip: node.vip(3), endpoints: [a.address, traffic.b.address], ports: [])
                let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
                let first = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [port])
                _ = try await networking.program(BalancingTable(index: 2, services: [first, second]))
                _ = try await networking.program(BalancingTable(index: 3, services: [first]))
                try node.run("/usr/sbin/nft", ["add table inet other"])
                try await expectEqual(networking.tend(), NetworkCare())

                try node.ip("link del hmb")
                let care = try await networking.tend()
                expectEqual(care.restored, ["interface hmb of task b"], "\(care)")
                try await expectEqual(traffic.failures, [])

                // The uplink is not ours to set.
                try node.run("/bin/sh", ["-ec", "echo 0 >/proc/sys/net/ipv4/conf/up0/forwarding"])
                let named: NetworkCare = try await networking.tend()
                #expect(named.restored.isEmpty && named.obstacles.count == 1, "\(named)")
                expectEqual(named.obstacles.first?.hint, "sysctl -w net/ipv4/conf/up0/forwarding=1")
                try node.run("/bin/sh", ["-ec", "echo 1 >/proc/sys/net/ipv4/conf/up0/forwarding"])
                try await expectEqual(networking.tend(), NetworkCare())

                // A route into a range that comes later is named, and holds up no repair.
                let rival: String = "\(node.vip(200))/32"
                try node.ip("route add \(rival) via \(TestNode.outsideAddress)")
                try node.run("/bin/sh", ["-ec", "echo 0 >/proc/sys/net/ipv4/ip_forward"])
                let beside: NetworkCare = try await networking.tend()
                #expect(beside.restored.count == 1 && beside.obstacles.count == 1, "\(beside)")
                let said: String = beside.obstacles.first?.message ?? ""
                #expect(said.contains("overlaps the route \(rival)"), "\(said)")
                try node.ip("route del \(rival)")
                try await expectEqual(networking.tend(), NetworkCare())
            }
        }

        @Test func `nothing is done while nothing changes, for next to no time`() async throws {
            try await TestNode.with { node, networking in
                _ = try await Traffic(node, networking)
                for _ in 0..<2 { _ = try await networking.tend() }
                let (clock, count) = (ContinuousClock(), 200)
                var all: Set<NetworkCare> = []
                let start = clock.now
                for _ in 0..<count { all.insert(try await networking.tend()) }
                let time = clock.now - start
                expectEqual(all, [NetworkCare()])
                print("a look at an unchanged network takes \(time / count)")
                #expect(Host.isBusy || time / count < .milliseconds(2), "\(time / count)")
            }
        }

        @Test(.enabled(if: HostProgram("ufw") != nil, "needs ufw"))
        func `ufw shows its owner what it lets through, and nothing more is open`() async throws {
            let settings = try TemporaryDirectory("ufw")
            defer { settings.remove() }
            let copy = settings.file("etc")
            try await Shell.run(["cp", "-a", "/etc/ufw", copy]).checked()
            try await TestNode.with(begin: ownMount(copy, at: "/etc/ufw")) { node, networking in
                let traffic = try await Traffic(node, networking)
                let firewall = node.hostFirewall
                try await firewall.run("ufw", "--force", "enable")
                try await expectEqual(
                    traffic.failures,
                    [
                        "names over UDP", "names over TCP", "containers", "VIP", "out", "published",
                    ])
                let care = try await networking.tend()
                #expect(care.opened.count == 1 && care.obstacles == [], "\(care)")
                #expect(try await traffic.failures == [] && !traffic.isOpen)
                try await expectEqual(networking.tend(), NetworkCare())
                try await firewall.run("ufw", "reload")
                try await expectEqual(traffic.failures, [])
                // Nothing published, nothing open.
                _ = try await networking.program(BalancingTable(index: 2, services: []))
                try await expectEqual(networking.tend().opened.count, 1)
                #expect(!traffic.isOpen)
                // Ports come and go with deploys, which is no fight.
                let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
                let service = BalancedService(
                    vip: node.vip(2), endpoints: [traffic.a.address], ports: [port])
                for index in UInt64(3)...UInt64(12) {
                    let services: [BalancedService] = index % 2 == 1 ? [service] : []
                    _ = try await networking.program(BalancingTable(index: index, services: services))
                    let changed = try await networking.tend()
                    #expect(changed.opened.count == 1 && changed.obstacles == [], "\(changed)")
                }
                let shown = try await firewall.output("ufw", "status")
                #expect(shown.contains("# hivemind") && !shown.contains("published"), "\(shown)")
                try await firewall.withdrawHere()
                #expect(try await !firewall.output("ufw", "status").contains("hivemind"))
            }
        }
    }
}

extension HostFirewall {
    func output(_ name: String, _ arguments: String...) throws -> String {
        guard let program = HostProgram(name) else { throw TestFailure("there is no \(name)") }
        return try program.checked(arguments)
    }

    func withdrawHere() throws { _ = try withdraw(everywhere: false) }
}
