// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// Decides whether this node may take a new address. Pure.
package struct AddressRules: Sendable {
    /// The result of asking another node to connect to the new address.
    package enum Probe: Hashable, Sendable {
        case reached
        case failed(port: Int, reason: String)
        case noResponse
    }

    private static let forceHint: String = "run `hivemind node set-address` with --force"

    private let others: [NodeRow]
    private let ranges: AddressRanges
    private let local: [String]
    private let external: [String]

    /// - Parameters:
    ///   - local: all addresses of this machine.
    ///   - external: those that are not on the loopback interface.
    package init(others: [NodeRow], ranges: AddressRanges, local: [String], external: [String]) {
        self.others = others
        self.ranges = ranges
        self.local = local
        self.external = external
    }

    package static func parse(_ text: String) throws(Problem) -> IPv4Address {
        guard let address = IPv4Address(text) else {
            throw Problem(
                .badRequest, "invalid IPv4 address `\(Validation.shown(text))`",
                hint: "specify an address without a port or prefix length, for example 10.0.0.5")
        }
        return address
    }

    /// The checks that need no other node.
    /// - Parameter isForced: accepts an address that the state still has for another node, as after a swap.
    /// - Parameter isMapped: NAT can map the address to this machine.
    package func check(_ address: IPv4Address, isForced: Bool, isMapped: Bool = false) throws(Problem) {
        let text: String = address.description
        // Nodes that share a machine, as in a test, can use its loopback addresses.
        let usable: [String] = others.allSatisfy { $0.address.hasPrefix("127.") } ? local : external
        let free: [String] = usable.filter { IPv4Address($0).flatMap(clusterRange) == nil }
        let choices: String = "use one of this machine's addresses: \(free.joined(separator: ", "))"
        if let owner = others.first(where: { $0.address == text }), !(isForced && (isMapped || local.contains(text))) {
            throw Problem(
                .conflict, "the address \(text) belongs to node `\(owner.name)`",
                hint: "choose another address; if `\(owner.name)` has moved away from it, \(Self.forceHint)")
        }
        guard isMapped || local.contains(text) else {
            throw Problem(.badRequest, "this machine does not have the address \(text)", hint: choices)
        }
        guard isMapped || usable.contains(text) else {
            throw Problem(.badRequest, "other nodes cannot reach the loopback address \(text)", hint: choices)
        }
        if let range = clusterRange(of: address) {
            throw Problem(
                .badRequest, "the address \(text) is in \(range), which the cluster uses for containers or services",
                hint: "use an address outside that range")
        }
    }

    private func clusterRange(of address: IPv4Address) -> IPv4Subnet? {
        [ranges.containers, ranges.virtual].first { $0.contains(address) }
    }

    /// Nodes that are down do not prevent the change, as long as one node has confirmed the address.
    package func checkReachability(of address: IPv4Address, _ probes: [NodeID: Probe]) throws(Problem) {
        for node in others {
            guard case .failed(let port, let reason)? = probes[node.id] else { continue }
            throw Problem(
                .conflict, "node `\(node.name)` cannot reach this machine at \(address):\(port): \(reason)",
                hint: "check the routes and firewalls between the machines, or choose another address")
        }
        guard others.isEmpty || probes.values.contains(.reached) else {
            throw Problem(
                .conflict, "cannot check the address \(address): no other node responds",
                hint: "if another node has also moved, add --peer NAME=ADDRESS; to change the address without this "
                    + "check, \(Self.forceHint)")
        }
    }
}
