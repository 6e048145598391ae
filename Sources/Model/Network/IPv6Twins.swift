// SPDX-License-Identifier: Apache-2.0

/// The IPv6 address that each address of a cluster's containers and services has beside its IPv4 one. Pure.
///
/// The IPv4 address is its end, and what stands before is made of the cluster's id: every node knows all of them without asking.
public struct IPv6Twins: Hashable, Codable, Sendable {
    /// The first 64 bits.
    public let high: UInt64

    /// A network of 48 bits that hardly any other cluster has, among those that never leave a site (RFC 4193).
    public init(clusterID: String) {
        high = 0xfd << 56 | (StableHash.of(clusterID.utf8) & 0xff_ffff_ffff) << 16
    }

    /// Those that an address is one of.
    public init(of address: IPv6Address) { high = address.high }

    /// Has all of them, and nothing else.
    public var space: IPv6Subnet { self[IPv4Subnet(IPv4Address(value: 0), prefix: 0)] }

    public subscript(address: IPv4Address) -> IPv6Address { IPv6Address(high: high, low: UInt64(address.value)) }

    public subscript(subnet: IPv4Subnet) -> IPv6Subnet { IPv6Subnet(self[subnet.network], prefix: 96 + subnet.prefix) }

    /// Whose twin an address is; nil for one of somebody else.
    public func origin(of address: IPv6Address) -> IPv4Address? {
        address.high == high ? UInt32(exactly: address.low).map(IPv4Address.init(value:)) : nil
    }
}

extension IPv6Address {
    /// As the network has them.
    public var bytes: [UInt8] {
        [high, low].flatMap { half in (0..<8).map { UInt8(truncatingIfNeeded: half >> UInt64(56 - 8 * $0)) } }
    }

    /// Nil unless there are 16.
    public init?(bytes: some Collection<UInt8>) {
        guard bytes.count == 16 else { return nil }
        self.init(
            high: bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) },
            low: bytes.dropFirst(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}
