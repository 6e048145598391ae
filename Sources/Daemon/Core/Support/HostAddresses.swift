// SPDX-License-Identifier: Apache-2.0
internal import ContainerNetwork
internal import Glibc
package import Model

/// IPv4 addresses of this machine.
package enum HostAddresses {
    /// One address of a link that is up.
    package struct Held: Sendable {
        package var link: String
        package var address: String
        var isLoopback: Bool
        /// A bridge that nothing is plugged into has none.
        var hasCarrier: Bool
        /// The subnet of the address.
        var network: IPv4Subnet?

        package init(link: String, address: String, isLoopback: Bool, hasCarrier: Bool) {
            self.link = link
            self.address = address
            self.isLoopback = isLoopback
            self.hasCarrier = hasCarrier
        }
    }

    /// Whether the kernel would refuse to listen there; false for what is no IPv4 address. Cheap however many links there are.
    package static func lacks(_ host: String) -> Bool {
        guard let wanted = IPv4Address(host) else { return false }
        let descriptor: Int32 = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { _ = Glibc.close(descriptor) }
        // IP_BIND_ADDRESS_NO_PORT: asking takes no port from anybody.
        var isOn: Int32 = 1
        _ = setsockopt(descriptor, Int32(IPPROTO_IP), 24, &isOn, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = wanted.value.bigEndian
        let size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status: Int32 = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { Glibc.bind(descriptor, $0, size) }
        }
        return status != 0 && errno == EADDRNOTAVAIL
    }

    /// A machine that boots may have its address only after a while, or never.
    /// - Returns: false when the task was cancelled before it came.
    package static func wait(for host: String) async -> Bool {
        while lacks(host) {
            do { try await Task.sleep(for: .milliseconds(250)) } catch { return false }
        }
        return true
    }

    /// The address at which others most likely reach this machine.
    package static func primary() -> String { primary(among: ofInterfaces(), uplinks: uplinks(in: routeTable())) }

    /// That of a default route's link, else of the first link with a carrier, else of any. Pure.
    package static func primary(among held: [Held], uplinks: [String]) -> String {
        let outer: [Held] = held.filter { !$0.isLoopback }
        let running: [Held] = outer.filter { $0.hasCarrier }
        for uplink in uplinks {
            if let found = running.first(where: { $0.link == uplink }) { return found.address }
        }
        let first: Held? = running.first ?? outer.first
        return first?.address ?? loopback
    }

    /// Links of the default routes, the preferred one first, as the kernel lists them. Pure.
    /// - Parameter table: as in `/proc/net/route`.
    static func uplinks(in table: String) -> [String] {
        var links: [String] = []
        for line in table.split(separator: "\n") {
            let fields: [Substring] = line.split(separator: "\t")
            // Destination and mask.
            if fields.count > 7, fields[1] == "00000000", fields[7] == "00000000" { links.append(String(fields[0])) }
        }
        return links
    }

    /// Its beginning, where the default routes are.
    private static func routeTable() -> String { readKernelFile("/proc/thread-self/net/route", bytesMax: 4096) }

    /// Empty if the file cannot be read.
    static func readKernelFile(_ path: String, bytesMax: Int) -> String {
        let descriptor: Int32 = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return "" }
        defer { _ = Glibc.close(descriptor) }
        var (text, page) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
        while text.count < bytesMax {
            let count: Int = Glibc.read(descriptor, &page, page.count)
            guard count > 0 else { break }
            text += page.prefix(count)
        }
        return String(utf8: text)
    }

    package static let loopback = "127.0.0.1"

    /// IPv4 addresses of this machine, those of loopback last.
    package static func all() -> [String] {
        let all = ofInterfaces()
        return (all.filter { !$0.isLoopback } + all.filter(\.isLoopback)).map(\.address)
    }

    /// The addresses at which other machines can reach this one.
    package static func external() -> [String] { ofInterfaces().filter { !$0.isLoopback }.map(\.address) }

    /// Resolves a name with this machine's DNS servers and `hosts`, IPv4 first. It blocks.
    package static func addresses(of name: String) -> [IPAddress] {
        var hints = addrinfo()
        hints.ai_family = AF_UNSPEC
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var first: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, &hints, &first) == 0 else { return [] }
        defer { freeaddrinfo(first) }
        var found: Set<IPAddress> = []
        var next = first
        while let entry = next?.pointee {
            next = entry.ai_next
            var text = [CChar](repeating: 0, count: 64)
            guard getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, 63, nil, 0, NI_NUMERICHOST) == 0,
                let address = IPAddress(String(utf8: text.prefix { $0 != 0 }.map { UInt8($0) }))
            else { continue }
            found.insert(address)
        }
        return found.sorted()
    }

    static func ofInterfaces() -> [Held] {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&first) == 0 else { return [] }
        defer { freeifaddrs(first) }
        var found: [Held] = []
        var next = first
        while let entry = next {
            next = entry.pointee.ifa_next
            let name = String(cString: entry.pointee.ifa_name)
            guard let address = entry.pointee.ifa_addr, address.pointee.sa_family == sa_family_t(AF_INET),
                entry.pointee.ifa_flags & UInt32(IFF_UP) != 0, !name.hasPrefix("hm")
            else { continue }
            let value = address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { $0.pointee.sin_addr.s_addr }
            let own = IPv4Address(value: UInt32(bigEndian: value))
            // Ours are on `lo`, too: gateway and name server of the containers.
            if own == AddressRanges.nameServer || own == AddressRanges.gateway { continue }
            let isLoopback: Bool = entry.pointee.ifa_flags & UInt32(IFF_LOOPBACK) != 0
            let hasCarrier: Bool = entry.pointee.ifa_flags & UInt32(IFF_RUNNING) != 0
            var held = Held(link: name, address: own.description, isLoopback: isLoopback, hasCarrier: hasCarrier)
            let prefix: Int? = entry.pointee.ifa_netmask?.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
                $0.pointee.sin_addr.s_addr.nonzeroBitCount
            }
            held.network = IPv4Subnet(own, prefix: prefix ?? 32)
            found.append(held)
        }
        return found
    }
}
