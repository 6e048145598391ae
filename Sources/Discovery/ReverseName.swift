// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Names of addresses: what a program asks to log who called it. Nobody else knows them, so the name server of the host
/// would be asked in vain, and some programs wait for it at each connection.
extension Table {
    enum ReverseAnswer: Equatable {
        /// In wire form, in the zone. It stands for the address, too, unless nothing of the app answers yet.
        case name([UInt8])
        case noSuchName
        /// Not ours to answer.
        case foreign
    }

    private static let arpa: [UInt8] = [4] + Array("arpa".utf8)

    /// - Parameter name: as for `find`.
    /// - Complexity: O(services + endpoints): asked too rarely for a map that each publication would make anew.
    func findAddress(of name: [UInt8]) -> ReverseAnswer {
        // Every question comes by here, and taking a name apart allocates.
        guard name.last == UInt8(ascii: "a"), name.suffix(Self.arpa.count).elementsEqual(Self.arpa) else {
            return .foreign
        }
        switch ReverseQuestion(name) {
        case nil: return .foreign
        // Some programs want to know first whom they ask.
        case .ipv4(AddressRanges.nameServer): return .name(Self.nameServer.wire)
        case .ipv4(let address):
            if let found = self.name(of: address) { return .name(found) }
            guard let ranges else { return .foreign }
            return ranges.containers.contains(address) || ranges.virtual.contains(address) ? .noSuchName : .foreign
        case .ipv6(let address):
            // All of these are the cluster's.
            guard let origin = twins?.origin(of: address) else { return .foreign }
            return self.name(of: origin).map(ReverseAnswer.name) ?? .noSuchName
        }
    }

    private func name(of address: IPv4Address) -> [UInt8]? {
        for service in services {
            if service.vip == address { return Self.fullName(of: service) }
            if let name = service.hostName(at: address) { return name }
            if let replica = service.replicas.first(where: { $0.value == address }) {
                return Self.fullName(of: service, prefix: [String(replica.key)])
            }
            guard service.endpoints.contains(address) else { continue }
            guard let whole = Self.fullName(of: service) else { return nil }
            return Self.replicaName(address.value, of: whole)
        }
        return app(at: address).map { $0 + Self.zone.wire }
    }
}

/// Which address a name like `5.0.210.10.in-addr.arpa` means (RFC 1035, 3.5; RFC 3596, 2.5).
enum ReverseQuestion: Equatable {
    case ipv4(IPv4Address)
    case ipv6(IPv6Address)

    /// - Parameter name: wire form without the root, lower case.
    init?(_ name: [UInt8]) {
        let labels = DNSName(uncheckedWire: name).description.split(separator: ".")
        switch labels.suffix(2) {
        case ["in-addr", "arpa"]:
            guard let address = IPv4Address(labels.dropLast(2).reversed().joined(separator: ".")) else { return nil }
            self = .ipv4(address)
        case ["ip6", "arpa"]:
            let digits = labels.dropLast(2).reversed().compactMap { $0.count == 1 ? UInt8($0, radix: 16) : nil }
            guard labels.count == 34, digits.count == 32 else { return nil }
            let halves = [digits.prefix(16), digits.suffix(16)].map { $0.reduce(UInt64(0)) { $0 << 4 | UInt64($1) } }
            self = .ipv6(IPv6Address(high: halves[0], low: halves[1]))
        default: return nil
        }
    }
}
