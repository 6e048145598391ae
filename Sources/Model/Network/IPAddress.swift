// SPDX-License-Identifier: Apache-2.0

/// An address of either family; a text outside.
public enum IPAddress: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    case v4(IPv4Address)
    case v6(IPv6Address)

    public init?(_ text: some StringProtocol) {
        if let address = IPv4Address(text) {
            self = .v4(address)
        } else if let address = IPv6Address(text) {
            self = .v6(address)
        } else {
            return nil
        }
    }

    public var v4: IPv4Address? { if case .v4(let address) = self { address } else { nil } }
    public var v6: IPv6Address? { if case .v6(let address) = self { address } else { nil } }

    /// Reached by programs of the same machine alone.
    public var isLoopback: Bool {
        switch self {
        case .v4(let address): address.value >> 24 == 127
        case .v6(let address): address == IPv6Address(low: 1)
        }
    }

    /// `0.0.0.0` and `::`, which stand for every address.
    public var isUnspecified: Bool {
        switch self {
        case .v4(let address): address.value == 0
        case .v6(let address): address == IPv6Address(low: 0)
        }
    }

    public var description: String {
        switch self {
        case .v4(let address): address.description
        case .v6(let address): address.description
        }
    }

    /// As it stands in front of a port: `127.0.0.1`, `[::1]`.
    public var host: String { v4?.description ?? "[\(self)]" }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let address = IPAddress(text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "`\(text)` is not an IP address")
        }
        self = address
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

/// A range of addresses of either family, `10.0.0.0/8` or `2001:db8::/32`.
public enum IPSubnet: Hashable, Codable, Sendable, CustomStringConvertible {
    case v4(IPv4Subnet)
    case v6(IPv6Subnet)

    /// All addresses there are.
    public static let everywhere = [
        IPSubnet.v4(IPv4Subnet(IPv4Address(value: 0), prefix: 0)),
        IPSubnet.v6(IPv6Subnet(IPv6Address(low: 0), prefix: 0)),
    ]

    /// That address alone.
    public init(_ address: IPAddress) {
        switch address {
        case .v4(let address): self = .v4(IPv4Subnet(address, prefix: 32))
        case .v6(let address): self = .v6(IPv6Subnet(address, prefix: 128))
        }
    }

    /// One address is a range of its own.
    public init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard let first = parts.first, parts.count <= 2, let address = IPAddress(first) else { return nil }
        let most = address.v4 == nil ? 128 : 32
        var prefix = most
        if parts.count == 2 {
            guard let number = Int(parts[1]), (0...most).contains(number) else { return nil }
            prefix = number
        }
        switch address {
        case .v4(let address): self = .v4(IPv4Subnet(address, prefix: prefix))
        case .v6(let address): self = .v6(IPv6Subnet(address, prefix: prefix))
        }
    }

    public var v4: IPv4Subnet? { if case .v4(let range) = self { range } else { nil } }
    public var v6: IPv6Subnet? { if case .v6(let range) = self { range } else { nil } }

    public var prefix: Int {
        switch self {
        case .v4(let range): range.prefix
        case .v6(let range): range.prefix
        }
    }

    public var network: IPAddress {
        switch self {
        case .v4(let range): .v4(range.network)
        case .v6(let range): .v6(range.network)
        }
    }

    public var isOneAddress: Bool { prefix == (v4 == nil ? 128 : 32) }

    public func contains(_ address: IPAddress) -> Bool {
        switch (self, address) {
        case (.v4(let range), .v4(let address)): range.contains(address)
        case (.v6(let range), .v6(let address)): range.contains(address)
        default: false
        }
    }

    public var description: String { "\(network)/\(prefix)" }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let range = IPSubnet(text) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "`\(text)` is not a range of IP addresses")
        }
        self = range
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
