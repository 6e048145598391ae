// SPDX-License-Identifier: Apache-2.0

// The rules for whom a container asks for names, and how.

extension IPAddress {
    /// It means the same on a node as in a container, so that the node can ask there in the container's place.
    public var isAskedByNodes: Bool {
        guard isOneHost, !isLoopback else { return false }
        switch self {
        case .v4(let address): return address.value >> 16 != 0xa9fe
        case .v6(let address): return address.high >> 54 != 0x3fa
        }
    }

    /// No wildcard, no group, and no IPv4 address in the form of IPv6.
    fileprivate var isOneHost: Bool {
        switch self {
        case .v4(let address): (1..<224).contains(address.value >> 24)
        case .v6(let address): isLoopback || (address.high != 0 && address.high >> 56 != 0xff)
        }
    }
}

extension Validation {
    /// Each entry once and in its order; empty and absent are one spec.
    static func checkResolver(_ options: inout ContainerOptions, _ field: String, _ faults: inout SpecFaults) {
        var servers: [String] = []
        for text in options.dns ?? [] {
            let address = IPAddress(text)
            if address?.isOneHost != true {
                faults.add(
                    "\(field).dns", "\(shown(text)) is not a valid DNS server address",
                    hint: "use an IP address without a port, such as 192.0.2.53 or 2001:db8::53")
            }
            servers.append(address?.description ?? text)
        }
        options.dns = distinct(servers, most: 8, "\(field).dns", &faults)
        if options.dns != nil, let host = options.networkOf {
            faults.add(
                "\(field).dns", "cannot set DNS servers, because the container shares the network of \(shown(host))",
                hint: "set them on that service: both containers use the same DNS servers")
        }

        var domains: [String] = []
        for text in options.dnsSearch ?? [] {
            let domain = text != "." && text.hasSuffix(".") ? String(text.dropLast()) : text
            if domain != "." { _ = aliases([domain], "\(field).dns_search", &faults) }
            domains.append(domain.lowercased())
        }
        options.dnsSearch = distinct(domains, most: 16, "\(field).dns_search", &faults)

        for text in options.dnsOptions ?? [] {
            let isWord = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_:".contains($0)) }
            if !isWord || !(1...40).contains(text.utf8.count) {
                faults.add(
                    "\(field).dns_options", "\(shown(text)) is not a valid resolver option",
                    hint: "use an option such as ndots:2, timeout:1 or use-vc")
            }
        }
        options.dnsOptions = distinct(options.dnsOptions ?? [], most: 16, "\(field).dns_options", &faults)
    }

    private static func distinct(_ all: [String], most: Int, _ field: String, _ faults: inout SpecFaults) -> [String]? {
        var seen: Set<String> = []
        let kept = all.filter { seen.insert($0).inserted }
        if kept.count > most { faults.add(field, "has \(kept.count) entries, more than \(most)") }
        return kept.isEmpty ? nil : kept
    }
}
