// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// The WireGuard device of a node, through which its end of the overlay sends.
///
/// Encapsulated packets go from and to addresses that are reached through such links alone: the first of each node's subnet,
/// which no container has. Where the link, a key or a route is missing they have no way, and never one in the clear.
struct EncryptedLink {
    /// Like every link of ours; no task can be named so.
    static let name = "hm.wg"
    /// What encryption adds: IPv4 20, UDP 8, WireGuard's header 16, the seal 16.
    static let overheadBytes = 60

    let encryption: OverlayEncryption
    /// Of this node's containers.
    let subnet: IPv4Subnet

    /// Makes it what it is to be, from whatever is there, and brings it up.
    /// - Parameter underlay: the link that encrypted packets leave by.
    /// - Throws: `.unsupported` where the kernel has no WireGuard, `.busy` when a program has the port.
    func ensure(_ socket: borrowing NetlinkSocket, underlay: Link) throws(NetworkError) -> Link {
        var found = try socket.link(named: Self.name)
        if let other = found, try WireGuardSocket().device(Self.name) == nil {
            try socket.deleteLink(other)
            found = nil
        }
        if found == nil {
            try socket.addWireGuard(Self.name)
            found = try socket.link(named: Self.name)
        }
        guard let found else { throw .disappeared(Self.name) }
        let wireGuard = try WireGuardSocket()
        do throws(NetworkError) {
            if let device = try wireGuard.device(Self.name), !isRight(device) {
                try wireGuard.set(Self.name, encryption)
            }
            try ensureAddress(socket, found.index)
            if found.mtu != Self.mtu(underlay) { try socket.setMTU(found.index, Self.mtu(underlay)) }
            // Containers' packets of IPv6 are in those of the overlay.
            try Sysctl.setIPv6(Self.name, false)
            if !found.isUp { try socket.setUp(found.index) }
        } catch {
            throw explained(error)
        }
        var link = found
        (link.mtu, link.isUp) = (Self.mtu(underlay), true)
        return link
    }

    static func mtu(_ underlay: Link) -> Int { underlay.mtu - overheadBytes }

    /// Why running containers cannot give up the bytes that encryption needs.
    static func obstacle(toContainerMTU mtu: Int, hasIPv6: Bool) -> Reason? {
        let (left, least) = (mtu - overheadBytes, hasIPv6 ? 1280 : OverlayDevice.mtuMin)
        guard left < least else { return nil }
        return Reason(
            .networkFailed, "containers would have an MTU of \(left), but need \(least)\(hasIPv6 ? " for IPv6" : "")",
            hint: "raise the MTU of the nodes' interfaces by \(least - left)"
                + (hasIPv6 ? ", or start the daemons without --ipv6" : ""))
    }

    private func isRight(_ device: WireGuardDevice) -> Bool {
        device.key == encryption.end.key && device.port == encryption.end.port
    }

    /// Its only one, which the kernel never chooses by itself.
    private func ensureAddress(_ socket: borrowing NetlinkSocket, _ index: Int32) throws(NetworkError) {
        for other in try socket.addresses() where other.link == index && other.address != subnet.network {
            try socket.deleteAddress(other.address, link: index)
        }
        try socket.addAddress(subnet.network, link: index, scope: Int32(RT_SCOPE_LINK.rawValue))
    }

    private func explained(_ error: NetworkError) -> NetworkError {
        guard error.errno == EADDRINUSE else { return error }
        let port = encryption.end.port
        return NetworkError(
            .busy, "UDP port \(port), needed for encrypted traffic, is in use by another program on this node",
            hint: "run `ss -ulnp sport = \(port)` to find the program, and `ip link show type wireguard` because "
                + "WireGuard interfaces also use ports",
            errno: error.errno)
    }

    /// Encrypts for exactly these, each at the address the others know it by.
    func connect(_ peers: [TrafficKey: WireGuardDevice.Peer]) throws(NetworkError) {
        let wireGuard = try WireGuardSocket()
        let found = try wireGuard.device(Self.name) ?? WireGuardDevice()
        try wireGuard.set(Self.name, found.changes(to: peers))
    }

    /// What is there when it is as it should be, whomever it encrypts for; nil otherwise.
    /// - Parameter link: of its name, if there is one.
    func look(_ link: Link?, underlay: Link) throws(NetworkError) -> WireGuardDevice? {
        guard let link, link.isUp, link.mtu == Self.mtu(underlay), let device = try WireGuardSocket().device(Self.name),
            isRight(device)
        else { return nil }
        return device
    }
}
