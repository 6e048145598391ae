// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model

/// Which port of which service a name like `_http._tcp.web` asks for (RFC 2782).
struct PortQuestion: Equatable {
    /// Without its underscore: a name, or a number. Nil in `_tcp.web`, which only has names below it.
    let port: String?
    let `protocol`: PortProtocol
    /// What follows, in wire form.
    let service: [UInt8]

    /// Ports have no names of their own here, so their numbers give them: of several the first that the service has.
    private static let numbers: [String: [UInt16]] = [
        "amqp": [5672], "domain": [53], "ftp": [21], "http": [80, 8080], "https": [443, 8443], "imap": [143],
        "imaps": [993], "ldap": [389], "ldaps": [636], "memcache": [11211], "mongodb": [27017], "mqtt": [1883],
        "mysql": [3306], "nats": [4222], "ntp": [123], "postgresql": [5432], "redis": [6379], "sip": [5060],
        "smtp": [25], "ssh": [22], "submission": [587], "syslog": [514],
    ]

    /// - Parameter name: wire form without the root, lower case.
    init?(_ name: [UInt8]) {
        // Nearly every name ends here.
        guard name.count > 1, name[1] == Self.underscore, let first = DNSName.split(name[...]) else { return nil }
        if let only = Self.protocolNamed(first.label) {
            port = nil
            `protocol` = only
            service = Array(first.rest)
            return
        }
        guard let second = DNSName.split(first.rest), let named = Self.protocolNamed(second.label) else { return nil }
        port = String(utf8: first.label.dropFirst())
        `protocol` = named
        service = Array(second.rest)
    }

    /// Those of a service that are meant.
    func select(from ports: [HostPort]) -> [HostPort] {
        let candidates: [HostPort] = ports.filter { $0.protocol == self.protocol }
        guard let port else { return candidates }
        if let number = UInt16(port) { return candidates.filter { $0.number == number } }
        for number in Self.numbers[port] ?? [] {
            if let found = candidates.first(where: { $0.number == number }) { return [found] }
        }
        return []
    }

    private static let underscore = UInt8(ascii: "_")

    private static func protocolNamed(_ label: ArraySlice<UInt8>) -> PortProtocol? {
        guard label.first == underscore else { return nil }
        return PortProtocol(rawValue: String(utf8: label.dropFirst()))
    }
}
