// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Which of a node's two tables: the one that balances IPv4, or the one that does the same for the twins.
enum RuleFamily: Hashable, Sendable {
    case v4
    case v6(IPv6Twins)

    /// As nftables names it.
    var name: String { self == .v4 ? "inet" : "ip6" }
    var table: String { "\(name) \(Ruleset.name)" }
    /// In front of `saddr` and `daddr`.
    var header: String { self == .v4 ? "ip" : "ip6" }

    func text(_ address: IPv4Address) -> String {
        switch self {
        case .v4: address.description
        case .v6(let twins): twins[address].description
        }
    }

    /// Packets that a node itself sent into the overlay, also for clients outside: they have its own address.
    var fromNodes: String {
        let host = self == .v4 ? "saddr & 0.0.0.255 == 0.0.0.1" : "saddr & ::ff == ::1"
        return "iifname \"\(OverlayDevice.name)\" \(header) \(host)"
    }

    /// Published ports come to IPv6 addresses through the relay, which knows their clients.
    var collections: [RuleElements.Collection] {
        self == .v4
            ? RuleElements.Collection.allCases
            : [
                .svc, .starting, .ep, .svc_port, .ep_tcp, .ep_udp, .hairpin, .antispoof, .guards, .callers,
                .port_callers,
                .confined, .limits, .goals,
                .port_goals, .ranges, .port_ranges, .doors, .members, .port_members, .zoning,
            ]
    }
}

/// The sets and maps that the tables of both families declare.
extension RuleFamily {
    var addressType: String { self == .v4 ? "ipv4_addr" : "ipv6_addr" }

    var serviceSets: String {
        """
        map svc { type \(addressType) : verdict; }
        set starting { type \(addressType); }
        map ep { typeof \(header) daddr . numgen inc mod 1024 : \(header) daddr; }
        map svc_port { type \(addressType) . inet_proto . inet_service : verdict; }
        map ep_tcp { typeof \(header) daddr . tcp dport . numgen inc mod 1024 : \(header) daddr . tcp dport; }
        map ep_udp { typeof \(header) daddr . udp dport . numgen inc mod 1024 : \(header) daddr . udp dport; }
        """
    }

    var callerSets: String {
        """
        set hairpin { type \(addressType) . \(addressType); }
        set antispoof { type ifname . \(addressType); }
        map guards { type \(addressType) : verdict; }
        set callers { typeof numgen inc mod 1024 . \(header) saddr; }
        set port_callers { typeof numgen inc mod 1024 . \(header) saddr . meta l4proto . th dport; }
        """
    }

    var limitSets: String {
        """
        set confined { type \(addressType); }
        map limits { type \(addressType) : verdict; }
        set goals { typeof numgen inc mod 1024 . \(header) daddr; }
        set port_goals { typeof numgen inc mod 1024 . \(header) daddr . meta l4proto . th dport; }
        set ranges { typeof numgen inc mod 1024 . \(header) daddr; flags interval; }
        set port_ranges { typeof numgen inc mod 1024 . \(header) daddr . meta l4proto . th dport; flags interval; }
        """
    }
}
