// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Store

/// The addresses at which a node, or a machine that wants to join, accepts other nodes.
package struct NodeEndpoint: Hashable, Sendable {
    /// The two addresses that this machine uses with one node.
    package struct Way: Hashable, Sendable {
        package var local: IPv4Address
        package var remote: IPv4Address
    }

    /// Limits the time that tests of private networks can take.
    private static let waysMax: Int = 2

    /// The cluster address.
    package var address: IPv4Address
    /// The machine's own addresses. The first is `address`, or the one to which NAT maps it.
    package var local: [IPv4Address]

    package init(address: IPv4Address, local: [IPv4Address]) {
        self.address = address
        self.local = local.isEmpty ? [address] : local
    }

    package var isBehindNAT: Bool { local[0] != address }

    /// The pairs of private addresses that may connect the two. Only a test shows whether they do, because unrelated
    /// networks use the same ranges. Pure.
    /// - Parameter source: gives the address from which this machine sends to another.
    package func privateWays(to other: NodeEndpoint, source: (IPv4Address) -> IPv4Address?) -> [Way] {
        var ways: [Way] = []
        for remote in other.local where remote.isPrivate && !local.contains(remote) {
            guard let from = source(remote), local.contains(from), from.isPrivate else { continue }
            let clusterAddresses: Int = (from == address ? 1 : 0) + (remote == other.address ? 1 : 0)
            guard AddressBook.isShortcut(from, remote, clusterAddresses: clusterAddresses) else { continue }
            ways.append(Way(local: from, remote: remote))
        }
        return Array(ways.prefix(Self.waysMax))
    }

    /// Of the interfaces that have the first local address and those in `used`.
    func mtu(using used: [IPv4Address]) -> Int? { HostAddresses.mtu(of: [local[0]] + used, isBehindNAT: isBehindNAT) }
}
