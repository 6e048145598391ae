// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The VXLAN device of a node as it should be: its end of the overlay. Pure.
struct OverlayDevice: Hashable, Sendable {
    /// Like every link of ours; no task can be named so.
    static let name = "hm.vx"
    /// VNI: one network for all containers of a cluster.
    static let identifier: UInt32 = 4096
    /// What encapsulation adds: IPv4 20, UDP 8, VXLAN 8, the inner frame's header 14.
    static let overheadBytes = 50
    /// Every host takes datagrams of this size (RFC 791), so containers may expect to be able to send them.
    static let mtuMin = 576

    var tunnel: Tunnel
    var hardware: HardwareAddress
    /// Bytes, of the device and of every container's interface.
    var mtu: Int
    /// Whether another source and interface are set in place, which keeps the routes to other nodes.
    private let mayMove: Bool

    /// - Parameters:
    ///   - underlay: the link that has the node's address.
    ///   - encrypted: the link that encrypts for it; the device sends there. Nil where nothing is encrypted.
    /// - Throws: `.invalid` when what remains of the link's MTU is too small.
    init(_ end: OverlayEnd, subnet: IPv4Subnet, underlay: Link, encrypted: Link? = nil) throws(NetworkError) {
        tunnel = Tunnel(identifier: Self.identifier, port: end.port, local: end.address, underlay: underlay.index)
        if end.usesSeveralAddresses { (tunnel.local, tunnel.underlay) = (nil, 0) }
        // Without a fixed source, the old and the new forwarding entries both work while they are replaced.
        if end.encryptionStage == .switching { tunnel.local = nil }
        if end.encryptionStage == .on, let encrypted {
            (tunnel.local, tunnel.underlay) = (subnet.network, encrypted.index)
        }
        mayMove = end.encryptionStage.sendsEncrypted
        hardware = .overlay(subnet)
        mtu = try Self.mtu(end, underlay: underlay)
    }

    static func mtu(_ end: OverlayEnd, underlay: Link) throws(NetworkError) -> Int {
        let overhead = overheadBytes + (end.encryptionStage.sendsEncrypted ? EncryptedLink.overheadBytes : 0)
        let mtu = underlay.mtu - overhead
        guard mtu >= mtuMin else {
            throw NetworkError(
                .invalid,
                "MTU \(underlay.mtu) of interface `\(underlay.name)` is too small: it leaves containers an MTU of "
                    + "\(mtu)",
                hint: "raise the MTU to at least \(mtuMin + overhead): ip link set \(underlay.name) mtu 1500"
            )
        }
        return mtu
    }

    /// The link that has the node's address, with the MTU that all nodes support.
    static func underlay(of end: OverlayEnd, links: [Link], addresses: [LinkAddress]) throws(NetworkError) -> Link {
        var link: Link = try underlay(end.address, links: links, addresses: addresses)
        link.mtu = min(link.mtu, end.mtuLimit ?? link.mtu)
        return link
    }

    /// The link other nodes are reached through.
    /// - Throws: `.notFound` when no link has the address, `.invalid` when only `lo` has it.
    static func underlay(
        _ address: IPv4Address,
        links: [Link],
        addresses: [LinkAddress]
    ) throws(NetworkError) -> Link {
        let holders = Set(addresses.filter { $0.address == address }.map(\.link))
        let candidates = links.filter { holders.contains($0.index) }.sorted { $0.index < $1.index }
        if let link = candidates.first(where: { $0.index != NetlinkSocket.loopback }) { return link }
        throw candidates.isEmpty
            ? NetworkError(
                .notFound,
                "no network interface on this node has its advertised address \(address)",
                hint: "choose an address from `ip -4 addr`, then run: hivemind node set-address ADDRESS"
            )
            : NetworkError(
                .invalid,
                "\(address) is an address of `lo` only, so other nodes cannot reach it",
                hint: "use the address of another network interface: hivemind node set-address ADDRESS"
            )
    }

    /// A device of somebody else that the kernel would not let ours exist beside.
    static func conflict(_ tunnel: Tunnel, links: [Link]) -> NetworkError? {
        guard
            let other = links.first(where: { link in
                link.name != name && link.tunnel?.identifier == tunnel.identifier && link.tunnel?.port == tunnel.port
            })
        else { return nil }
        return NetworkError(
            .alreadyExists,
            "the VXLAN device `\(other.name)` already uses network \(tunnel.identifier) on UDP port \(tunnel.port)",
            hint: "delete the device (ip link delete \(other.name)), or use another overlay port for the cluster"
        )
    }

    enum Step: Hashable, Sendable {
        case keep, add
        /// Bring it up and set its MTU, in place.
        case correct
        /// Give it another source address and interface, in place.
        case move
        /// Another device than this one, or none at all: a VXLAN device cannot become another.
        case replace
    }

    /// What leads from the link of this name, if there is one, to this device.
    func step(from link: Link?) -> Step {
        guard let link else { return .add }
        guard var found = link.tunnel, link.hardware == hardware else { return .replace }
        guard found == tunnel else {
            (found.local, found.underlay) = (tunnel.local, tunnel.underlay)
            return mayMove && found == tunnel && link.isUp ? .move : .replace
        }
        return link.mtu == mtu && link.isUp ? .keep : .correct
    }
}

extension HardwareAddress {
    /// Of a node's end of the overlay: made of its subnet's first address, which no container has, so that every node
    /// knows it without asking.
    static func overlay(_ subnet: IPv4Subnet) -> Self { container(subnet.network) }
}
