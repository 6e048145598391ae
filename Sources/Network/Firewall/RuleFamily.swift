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
