// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Orchestrator
package import Store

/// Which nodes stand for the cluster domain in DNS. Pure.
package struct ZonePlan: Sendable {
    package struct Entry: Sendable {
        package var node: NodeRow
        package var address: IPv4Address
        package var ipv6: IPv6Address?

        package init(node: NodeRow, address: IPv4Address, ipv6: IPv6Address? = nil) {
            self.node = node
            self.address = address
            self.ipv6 = ipv6
        }

        /// The first label of its name as a name server. It reveals only the address, and no other node can take it.
        package var label: String { "ns-" + address.description.replacing(".", with: "-") }

        var takesVisitors: Bool { node.availability != .drained && node.labels[WebPlan.label] != "no" }
    }

    /// Resolvers gain little from more, and each needs two records at the provider.
    private static let nameServersMax: Int = 5
    /// So many fit into an answer of 512 bytes for any name.
    private static let addressesMax: Int = 8
    private static let candidatesMax: Int = 12

    package let domain: String
    /// Oldest node first, so that a new node changes no record.
    package let entries: [Entry]

    package init(domain: String, entries: [Entry]) {
        self.domain = domain
        var seen: Set<IPv4Address> = []
        // Nodes behind one NAT share an address, which can lead to only one of them.
        self.entries = entries.sorted { $0.node.member < $1.node.member }.filter { seen.insert($0.address).inserted }
    }

    /// Only nodes with a public address count. If there is none, the domain is for a private network.
    package init(domain: String, _ view: StateView) throws {
        let (nodes, book) = (try view.nodes(), try view.addressBook())
        let outside: [Entry] = nodes.compactMap { node in
            let addresses = book.publicAddresses(of: node)
            guard let address = addresses.compactMap(\.v4).first else { return nil }
            return Entry(node: node, address: address, ipv6: addresses.compactMap(\.v6).first)
        }
        let inside: [Entry] = nodes.compactMap { node in
            IPv4Address(node.address).map { Entry(node: node, address: $0) }
        }
        self.init(domain: domain, entries: outside.isEmpty ? inside : outside)
    }

    package var nameServers: [Entry] { Array(entries.prefix(Self.nameServersMax)) }

    package func name(of entry: Entry) -> String { "\(entry.label).\(domain)" }

    /// The nodes whose proxy is worth checking. Without a quorum, `down` may be out of date, so it only sets the order.
    package var candidates: [Entry] {
        let wanted = entries.filter(\.takesVisitors)
        let ordered = wanted.filter { $0.node.liveness != .down } + wanted.filter { $0.node.liveness == .down }
        return Array(ordered.prefix(Self.candidatesMax))
    }

    /// The addresses for visitors. An address that may work is better than none, so this is never empty.
    package func addresses(_ health: ProxyHealth) -> [IPAddress] {
        let candidates = candidates
        let choices: [[Entry]] = [
            candidates.filter { health.works($0.node.id) }, candidates.filter { health.responds($0.node.id) },
            entries.filter { $0.node.liveness != .down }, entries,
        ]
        return Self.addresses(of: choices.first { !$0.isEmpty } ?? [])
    }

    private static func addresses(of entries: [Entry]) -> [IPAddress] {
        let chosen = entries.prefix(addressesMax)
        return chosen.map { .v4($0.address) } + chosen.compactMap(\.ipv6).map { .v6($0) }
    }

    /// The records that delegate the domain to the nodes, or else a wildcard record.
    package func records(isDelegated: Bool) -> [DNSRecordView] {
        guard isDelegated else {
            let wanted = entries.filter(\.takesVisitors)
            return Self.addresses(of: wanted.isEmpty ? entries : wanted).map {
                DNSRecordView(name: "*.\(domain)", type: $0.v4 == nil ? "AAAA" : "A", value: $0.description)
            }
        }
        return nameServers.map { DNSRecordView(name: domain, type: "NS", value: name(of: $0)) }
            + nameServers.map { DNSRecordView(name: name(of: $0), type: "A", value: $0.address.description) }
    }
}
