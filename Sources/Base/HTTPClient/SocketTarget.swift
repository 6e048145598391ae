// SPDX-License-Identifier: Apache-2.0

/// The address and port of a connection that is about to be opened.
struct SocketTarget {
    var port: Int
    /// 4 or 16 bytes, in network order.
    var address: [UInt8]

    /// - Parameter bytes: a `sockaddr_in` or `sockaddr_in6`.
    init?(sockaddr bytes: [UInt8]) {
        switch bytes.count {
        case 16: address = Array(bytes[4..<8])
        case 28: address = Array(bytes[8..<24])
        default: return nil
        }
        port = Int(bytes[2]) << 8 | Int(bytes[3])
    }

    /// Loopback, link-local or unspecified, also as an IPv4 address inside an IPv6 one.
    var isLocal: Bool {
        var bytes = address
        if bytes.count == 16 {
            if bytes[0] == 0xFE, bytes[1] & 0xC0 == 0x80 { return true }
            guard bytes[..<10].allSatisfy({ $0 == 0 }), bytes[10] == bytes[11], [0, 0xFF].contains(bytes[10]) else {
                return false
            }
            // `::` and `::1` end in 0.0.0.0/8.
            bytes.removeFirst(12)
        }
        return bytes[0] == 0 || bytes[0] == 127 || (bytes[0] == 169 && bytes[1] == 254)
    }

    /// The port that libcurl uses for a proxy's URL.
    static func port(ofProxy url: String) -> Int {
        url.split(separator: ":").last.flatMap { Int($0.prefix { $0 != "/" }) }
            ?? (url.hasPrefix("https:") ? 443 : 1080)
    }
}
