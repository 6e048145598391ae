// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The fixed part of the node's one table: hooks and empty collections, made of its addresses only.
///
/// Balancing adds elements and shared chains to it, never rules to the hooks (see `RuleElements`).
struct Ruleset: Hashable, Sendable {
    /// Of the tables, in each family.
    static let name = "hivemind"
    static let table = "inet \(name)"

    let node: NodeNetwork
    /// Keeps out senders that pretend to be containers: a firewall was asked to let through whatever comes from those.
    var isClosed = false
    var family = RuleFamily.v4
    /// The node's own address among the containers' (first of its subnet), on `lo`.
    var gateway: IPv4Address { node.subnet[1] }

    /// Containers that have just ended: until the rules of all nodes leave one out, its kernel would refuse who connects. A client
    /// that hears nothing tries again after a second. Health checks of the node come without translation and are not concerned.
    static func silence(_ family: RuleFamily) -> (set: String, rule: String) {
        let kind = family.addressType
        return (
            "set silent { type \(kind); flags timeout; timeout 2s; }",
            "\(family.header) daddr @silent meta l4proto tcp ct state new drop"
        )
    }

    /// Answers of containers that take no connection, to clients who asked for a service: a process that has just died is known to be
    /// dead a moment later. Held back, the client tries again after a second, as its kernel does by itself, and comes to whoever is
    /// there by then. After that a port where nothing listens refuses at once, for some time.
    /// - Parameter counting: what counts an answer that is not held back; a rule without a verdict.
    static func patience(
        _ family: RuleFamily, counting: String = ""
    ) -> (sets: String, chain: String, rule: String) {
        let kind = family.addressType
        let answering = "\(family.header) saddr . tcp sport"
        return (
            """
            set refusing { type \(kind) . inet_service; size 65535; flags dynamic,timeout; timeout 10s; }
                set held { type \(kind) . inet_service; size 65535; flags dynamic,timeout; timeout 800ms; }
            """,
            """
            chain hold {
                \(answering) @held drop
                \(counting.isEmpty ? "" : "\(answering) @refusing \(counting)")
                \(answering) @refusing accept
                add @refusing { \(answering) }
                add @held { \(answering) } drop
            }
            """,
            // The answer to a first packet has no number of its own yet.
            "tcp flags & (syn | rst | ack) == rst | ack tcp sequence 0 ct status dnat jump hold"
        )
    }

    /// Lines that let the overlay through; empty on a node that is alone.
    ///
    /// Encapsulated packets are nobody's connections: untracked they are never translated, which would break their
    /// checksums, and fill no table. They pass every packet's hooks, so their rules come first and compare addresses
    /// before anything that costs more.
    private var overlay: (encapsulated: String, inner: String, postrouting: String, chains: String) {
        guard let end = node.overlay else { return ("", "", "", "") }
        let packet = "udp dport \(end.port)"
        let way = ways(end)
        return (
            // Sources of what comes out of the device are checked by the routes back (rp_filter).
            """
            \(way.received)
                iifname "\(OverlayDevice.name)" ip daddr != 127.0.0.0/8 accept
            """,
            // A container must not make such packets of its own.
            "iifname \"\(LinkName.prefix)*\" ip daddr != \(node.ranges.containers) \(packet) drop",
            // What another node gets it can answer: it knows this node's containers and no other sender.
            // It cannot see that a container called a published port, so that call comes from this node too.
            """
            oifname "\(OverlayDevice.name)" ip saddr != \(node.subnet) snat ip to \(gateway) fully-random
                oifname "\(OverlayDevice.name)" \(published) snat ip to \(gateway) fully-random
            """,
            """
            chain raw_output {
                type filter hook output priority -300; policy accept;
                \(way.sent)
            }
            """
        )
    }

    /// The same rules with and without encryption: `OverlaySenders` decides which packets are accepted.
    private func ways(_ end: OverlayEnd) -> (received: String, sent: String) {
        let (link, own, packet) = (EncryptedLink.name, node.subnet.network, "udp dport \(end.port)")
        // On a private network beside the cluster address, packets have another address of this node.
        let ours = "\(packet) @th,96,24 \(OverlayDevice.identifier)"
        let (encrypted, outside) = ("@\(OverlaySenders.encryptedPortSet)", "iifname != \"\(LinkName.prefix)*\"")
        return (
            """
            ip daddr \(end.address) \(packet) \(outside) notrack accept
                ip daddr \(end.address) udp dport \(encrypted) \(outside) notrack accept
                ip daddr \(own) iifname "\(link)" \(packet) notrack accept
                iifname "\(link)" drop
                \(ours) fib daddr type local notrack
            """,
            """
            ip saddr \(end.address) \(packet) notrack accept
                ip saddr \(end.address) udp sport \(encrypted) notrack accept
                ip saddr \(own) oifname != "\(link)" drop
                \(ours) notrack
            """
        )
    }

    /// Leads questions to the port the name server has, as somebody else may have 53 of every address.
    ///
    /// After the last firewall has seen them and before any sees the answers: to all but the name server it is port 53.
    private var names: String {
        guard let port = node.nameServerPort else { return "" }
        let server = AddressRanges.nameServer
        return """
            chain names_input {
                type filter hook input priority 400; policy accept;
                ip daddr \(server) udp dport 53 udp dport set \(port)
                ip daddr \(server) tcp dport 53 tcp dport set \(port)
            }
            chain names_output {
                type filter hook output priority -310; policy accept;
                ip saddr \(server) udp sport \(port) udp sport set 53
                ip saddr \(server) tcp sport \(port) tcp sport set 53
            }
            """
    }

    /// With a table of their own, packets of IPv6 are judged there.
    private var twins: String {
        node.twins == nil ? "iifname \"\(LinkName.prefix)*\" meta nfproto ipv6 drop\n    " : ""
    }

    private var strangers: String {
        guard isClosed else { return "" }
        return "iifname != \"\(LinkName.prefix)*\" iifname != \"lo\" ip saddr \(node.ranges.containers) drop"
    }

    /// Keeps from containers what was not published: a node passes packets on, so that every machine with a route to them
    /// could ask them directly, firewall or not.
    private var unpublished: String {
        """
        chain unpublished {
            type filter hook forward priority -10; policy accept;
            oifname != "\(LinkName.prefix)*" accept
            iifname "\(LinkName.prefix)*" accept
            ct state established,related accept
            ct status dnat accept
            ip daddr \(node.ranges.containers) drop
        }
        """
    }

    /// Keeps from containers who may not call them, and containers from whom they may not call. Addresses are those after the
    /// first translation: a client outside has its own, as the second comes later. What containers of other nodes send is judged
    /// here, too: neither end relies on the rules of the other. What comes with the address of a node is its own, or was judged
    /// there as that of a client outside. Programs of this node, health checks, names and web routes among them, do not pass
    /// this hook.
    private var guarded: String {
        """
        chain guarded {
            type filter hook forward priority -10; policy accept;
            ct state established,related accept
            \(Self.silence(family).rule)
            \(family.fromNodes) accept
            ip saddr @confined ip daddr != \(node.ranges.containers) goto refuse
            ip saddr vmap @limits
            ip daddr vmap @guards
            meta nfproto ipv4 \(ZoneRules.entry)
        }
        """
    }

    /// What still carries a VIP after translation has no endpoint, or no service: the whole range is refused, so no
    /// list of empty services is kept.
    ///
    /// Before Docker's own hooks (at `dstnat`, `srcnat`), should it share the namespace: the first translation of a
    /// connection wins, and only our addresses and ports are matched.
    private var body: String {
        if case .v6(let twins) = family { return TwinRules(node: node, twins: twins).body }
        return balancing
    }

    private var published: String { "ct status dnat ct original ip daddr != \(node.ranges.virtual)" }

    private var patience: (sets: String, chain: String, rule: String) {
        // Whoever asked for a VIP did not come to a published port, though its number may be the same.
        let isPublished = "ct original ip daddr != \(node.ranges.virtual)"
        return Self.patience(
            family, counting: "\(isPublished) meta l4proto . ct original proto-dst @port_refused continue")
    }

    private var balancing: String {
        """
        \(family.serviceSets)
        map hostport { type inet_proto . inet_service : verdict; }
        map hp_tcp { typeof tcp dport . numgen inc mod 1024 : ip daddr . tcp dport; }
        map hp_udp { typeof udp dport . numgen inc mod 1024 : ip daddr . udp dport; }
        set hp_none { type inet_proto . inet_service; }
        map bound { type ipv4_addr . inet_proto . inet_service : verdict; }
        set bound_none { type ipv4_addr . inet_proto . inet_service; }
        set port_led { type inet_proto . inet_service; counter; }
        set port_refused { type inet_proto . inet_service; counter; }
        \(family.callerSets)
        set clients { typeof numgen inc mod 1024 . ip saddr; flags interval; }
        set port_clients { typeof numgen inc mod 1024 . ip saddr . meta l4proto . th dport; flags interval; }
        \(family.limitSets)
        \(Self.silence(family).set)
        \(Refusals.set)
        \(RefusedCalls.set)
        \(patience.sets)
        \(patience.chain)
        chain balance {
            ip daddr . meta l4proto . th dport vmap @svc_port
            ip daddr vmap @svc
            fib daddr type local ip daddr . meta l4proto . th dport vmap @bound
            ip daddr != \(PortReservations.exempt) fib daddr type local meta l4proto . th dport vmap @hostport
        }
        chain nat_prerouting {
            type nat hook prerouting priority -105; policy accept;
            jump balance
        }
        chain nat_output {
            type nat hook output priority -105; policy accept;
            ip daddr @starting accept
            jump balance
        }
        chain nat_postrouting {
            type nat hook postrouting priority 95; policy accept;
            \(overlay.postrouting)
            ct status dnat ip saddr 127.0.0.0/8 snat ip to \(gateway) fully-random
            ct status dnat ip saddr . ip daddr @hairpin snat ip to \(gateway) fully-random
            ip saddr \(node.ranges.containers) ip daddr != \(node.ranges.containers) \
        oifname != "\(LinkName.prefix)*" masquerade fully-random
        }
        chain raw_prerouting {
            type filter hook prerouting priority -300; policy accept;
            \(overlay.encapsulated)
            iifname != "lo" ip daddr 127.0.0.0/8 drop
            \(twins)\(overlay.inner)
            \(strangers)
            iifname "\(LinkName.prefix)*" iifname . ip saddr != @antispoof drop
            \(Refusals.rule)
        }
        \(overlay.chains)
        \(names)
        \(unpublished)
        chain refuse {
            meta l4proto tcp reject with tcp reset
            \(RefusedCalls.udpRule(from: node.ranges.containers))
            reject with icmpx port-unreachable
        }
        chain refuse_port {
            meta l4proto . th dport @port_refused continue
            goto refuse
        }
        \(ZoneRules.declarations(family, published: published))
        \(guarded)
        chain refuse_forward {
            type filter hook forward priority -10; policy accept;
            \(RefusedCalls.tcpRule(to: node.ranges.containers))
            \(patience.rule)
            ip daddr \(node.ranges.virtual) goto refuse
        }
        chain refuse_output {
            type filter hook output priority -10; policy accept;
            \(RefusedCalls.tcpRule(to: node.ranges.containers))
            ct status dnat \(Self.silence(family).rule)
            ip daddr \(node.ranges.virtual) goto refuse
        }
        \(OverlaySenders.declarations)
        chain refuse_input {
            type filter hook input priority -10; policy accept;
            \(OverlaySenders.rule)
            \(patience.rule)
            ip daddr != \(PortReservations.exempt) meta l4proto . th dport @hp_none goto refuse_port
            ip daddr . meta l4proto . th dport @bound_none goto refuse_port
        }

        """
    }

    /// Name of an empty chain that tells, after a restart, whether the table in the kernel is this one, shared chains
    /// included.
    var marker: String {
        let shared = BalanceChain.Kind.allCases.flatMap { BalanceChain($0, endpoints: 1, spreadBy: 0).rules(family) }
        return "schema_" + String(StableHash.of((body + shared.joined()).utf8), radix: 16)
    }

    /// Rules in each chain, as they must be found; without those that services share.
    var ruleCounts: [Substring: Int] { Self.ruleCounts(body) }

    /// - Parameter text: a table as it is written here, or as nftables lists it.
    static func ruleCounts(_ text: String) -> [Substring: Int] {
        var (counts, chain) = ([Substring: Int](), Substring?.none)
        for line in text.split(separator: "\n") {
            let words = line.split(whereSeparator: \.isWhitespace)
            if words.count == 3, words[0] == "chain", words[2] == "{" {
                chain = BalanceChain(name: words[1]) == nil && !words[1].hasPrefix("schema_") ? words[1] : nil
                if let chain { counts[chain] = 0 }
            } else if words == ["}"] {
                chain = nil
            } else if let name = chain, let first = words.first, first != "type" {
                counts[name, default: 0] += 1
            }
        }
        return counts
    }

    /// One transaction that puts the table with `elements` in the place of whatever table there is. A packet on its
    /// way through the hooks in that very moment may meet neither table, which refuses its connection.
    func replacement(_ elements: RuleElements) -> String {
        """
        add table \(family.table)
        delete table \(family.table)
        table \(family.table) {
        chain \(marker) {
        }
        \(body)}
        \(RuleElements(family).changes(to: elements, chains: []).transactions.joined())
        """
    }
}
