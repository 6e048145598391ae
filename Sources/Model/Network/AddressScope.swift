// SPDX-License-Identifier: Apache-2.0

extension IPv4Address {
    private static let localNetworks: [IPv4Subnet] = subnets("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")
    private static let carrierNetworks: [IPv4Subnet] = subnets("100.64.0.0/10")
    private static let benchmarkNetworks: [IPv4Subnet] = subnets("198.18.0.0/15")
    private static let reservedNetworks: [IPv4Subnet] = subnets(
        "0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "192.0.0.0/24", "224.0.0.0/3")

    private static func subnets(_ texts: String...) -> [IPv4Subnet] { texts.compactMap { IPv4Subnet($0) } }

    /// In a range for local networks (RFC 1918).
    public var isOfLocalNetwork: Bool { Self.localNetworks.contains { $0.contains(self) } }

    /// Also true in the range that carriers and Tailscale use (RFC 6598).
    public var isPrivate: Bool { isOfLocalNetwork || Self.carrierNetworks.contains { $0.contains(self) } }

    /// The ranges for documentation and benchmarks count, because they stand for public addresses.
    public var isPublic: Bool { !isPrivate && !Self.reservedNetworks.contains { $0.contains(self) } }

    /// Whether a node with this cluster address must encrypt container traffic. Labs use the range for benchmarks.
    public var needsEncryption: Bool { isPublic && !Self.benchmarkNetworks.contains { $0.contains(self) } }
}

extension IPAddress {
    /// For IPv6, whether it is in 2000::/3.
    public var isPublic: Bool {
        switch self {
        case .v4(let address): address.isPublic
        case .v6(let address): address.high >> 61 == 1
        }
    }
}
