// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Where the API is asked for over TLS: `10.0.0.1:4483`, `10.0.0.1` for the standard port, `:4483` for all addresses.
public struct ListenAddress: Hashable, Sendable, CustomStringConvertible {
    private static let everywhere = "0.0.0.0"

    /// IPv4.
    package let host: String
    /// In 1...65535.
    package let port: Int

    /// Nil when the text is none of these.
    public init?(_ text: String) {
        let parts: [String] = text.parts(between: ":").map { String($0) }
        guard !text.isEmpty, parts.count <= 2,
            let address = IPv4Address(parts[0].isEmpty ? Self.everywhere : parts[0]),
            let number = parts.count == 2 ? UInt16(parts[1]) : StandardPorts.api, number > 0
        else { return nil }
        host = address.description
        port = Int(number)
    }

    public var description: String { "\(host):\(port)" }

    package var bound: PeerAddress { PeerAddress(host: host, port: port) }
    package var isEverywhere: Bool { host == Self.everywhere }
    /// What clients are told.
    package var shown: PeerAddress {
        PeerAddress(host: host == Self.everywhere ? HostAddresses.primary() : host, port: port)
    }

    /// Whether who connects there comes here.
    package func covers(_ address: PeerAddress) -> Bool {
        address.port == port && (host == Self.everywhere || host == address.host)
    }

    /// Other nodes connect to the node's cluster listeners, whatever `asked` says.
    /// - Parameter cluster: empty for a standalone node.
    package static func all(asked: ListenAddress?, cluster: [PeerAddress]) -> [PeerAddress] {
        guard let asked else { return cluster }
        return cluster.filter { !asked.covers($0) } + [asked.bound]
    }
}
