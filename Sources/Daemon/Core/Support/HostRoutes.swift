// SPDX-License-Identifier: Apache-2.0
internal import Glibc
package import Model

/// How this machine reaches other machines, and which of its addresses they can use.
extension HostAddresses {
    /// Stands for any public address (RFC 5737). Nothing is sent to it.
    private static let elsewhere: IPv4Address = IPv4Address(value: 198 << 24 | 51 << 16 | 100 << 8 | 1)
    /// The internet carries no larger packets, even if a cloud's own network does.
    private static let internetMTU: Int = 1500
    /// These interfaces lead to the machine's own containers and virtual machines.
    private static let innerLinks: [String] = ["docker", "br-", "virbr", "cni", "podman", "lxc", "lxd", "incus"]

    /// The address from which the kernel would send; nil if there is no route. It sends no packet.
    package static func source(toward destination: IPv4Address) -> IPv4Address? {
        let descriptor: Int32 = Glibc.socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        defer { _ = Glibc.close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = StandardPorts.peers.bigEndian
        address.sin_addr.s_addr = destination.value.bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isRouted: Bool = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.connect(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
            }
        }
        return isRouted ? IPv4Address(value: UInt32(bigEndian: address.sin_addr.s_addr)) : nil
    }

    /// The address of this machine to which NAT would map `address`.
    /// - Returns: nil if the machine has that address, or if it is a neighbour's or no host's.
    package static func natTarget(of address: IPv4Address) -> IPv4Address? {
        let isNear: Bool = ofInterfaces().contains { $0.network?.contains(address) == true }
        guard !isNear, address.isPublic || address.isPrivate else { return nil }
        return source(toward: address)
    }

    /// For callers that cannot test the mapping. It accepts only the usual case: a public address for a private one.
    package static func usualNATTarget(of address: IPv4Address) -> IPv4Address? {
        guard address.isPublic, let target = natTarget(of: address), target.isPrivate else { return nil }
        return target
    }

    /// The addresses at which a node accepts other nodes, starting with `local`.
    ///
    /// A node with a private cluster address uses no other, so its traffic stays in the network that the user chose.
    package static func offered(by advertised: IPv4Address, local: IPv4Address) -> [IPv4Address] {
        guard advertised.isPublic || advertised != local else { return [local] }
        // With several addresses the kernel chooses each packet's source, which must be the one that others expect.
        guard source(toward: elsewhere) ?? local == local else { return [local] }
        let others: [IPv4Address] = ofInterfaces().compactMap { (held: Held) -> IPv4Address? in
            guard !held.isLoopback, !innerLinks.contains(where: held.link.hasPrefix) else { return nil }
            return IPv4Address(held.address)
        }
        return [local] + Set(others).filter { $0.isPrivate && $0 != local }.sorted()
    }

    /// The smallest MTU of the interfaces that have these addresses; nil if no interface has one.
    /// - Parameter isBehindNAT: the node's packets may leave the network of its interface.
    package static func mtu(of addresses: [IPv4Address], isBehindNAT: Bool) -> Int? {
        let texts: [String] = addresses.map(\.description)
        let links: [String] = ofInterfaces().filter { !$0.isLoopback && texts.contains($0.address) }.map(\.link)
        guard let smallest = links.compactMap(mtu(ofLink:)).min() else { return nil }
        return isBehindNAT ? min(smallest, internetMTU) : smallest
    }

    /// `/sys` shows the interfaces of the namespace that mounted it, which may be another one.
    private static func mtu(ofLink name: String) -> Int? {
        let descriptor: Int32 = Glibc.socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        defer { _ = Glibc.close(descriptor) }
        var request = ifreq()
        withUnsafeMutableBytes(of: &request.ifr_ifrn.ifrn_name) { $0.copyBytes(from: name.utf8.prefix($0.count - 1)) }
        guard ioctl(descriptor, UInt(SIOCGIFMTU), &request) == 0 else { return nil }
        return Int(request.ifr_ifru.ifru_mtu)
    }

    /// At most one public address of each family that an interface has.
    package static func publicOnInterfaces() -> [IPAddress] {
        let held: [IPv4Address] = ofInterfaces().filter { !$0.isLoopback }.compactMap { IPv4Address($0.address) }
        let preferred: IPv4Address? = source(toward: elsewhere)
        let v4: IPv4Address? = held.first { $0.isPublic && $0 == preferred } ?? held.first { $0.isPublic }
        let table: String = readKernelFile("/proc/thread-self/net/if_inet6", bytesMax: 1 << 16)
        return [v4.map(IPAddress.v4), publicIPv6(in: table)].compactMap { $0 }
    }

    /// Pure.
    /// - Parameter table: as in `/proc/net/if_inet6`.
    static func publicIPv6(in table: String) -> IPAddress? {
        // Temporary, duplicate, deprecated and tentative addresses do not belong in DNS.
        let unstable: Int = 0x01 | 0x08 | 0x20 | 0x40
        let found: [IPAddress] = table.split(separator: "\n").compactMap { (line: Substring) -> IPAddress? in
            let fields: [Substring] = line.split(separator: " ")
            guard fields.count == 6, let flags = Int(fields[4], radix: 16), flags & unstable == 0,
                !innerLinks.contains(where: fields[5].hasPrefix),
                let high = UInt64(fields[0].prefix(16), radix: 16), let low = UInt64(fields[0].suffix(16), radix: 16)
            else { return nil }
            return .v6(IPv6Address(high: high, low: low))
        }
        return found.filter(\.isPublic).min()
    }
}
