// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// A node's one-time setup, besides the table: settings, addresses on `lo`, two routes and two routing rules.
struct NodeSetup {
    let node: NodeNetwork
    var source: IPv4Address { node.subnet[1] }

    /// - Throws: `.invalid` when the ranges do not fit each other.
    func validate() throws(NetworkError) {
        let ranges = node.ranges
        guard !ranges.containers.overlaps(ranges.virtual) else {
            throw NetworkError(
                .invalid,
                "container range \(ranges.containers) overlaps service range \(ranges.virtual)",
                hint: "choose other ranges with --container-subnet and --virtual-subnet"
            )
        }
        guard node.subnet.prefix <= 30, node.subnet.prefix >= ranges.containers.prefix,
            ranges.containers.contains(node.subnet.network)
        else {
            throw NetworkError(
                .invalid, "node subnet \(node.subnet) is outside the container range \(ranges.containers)")
        }
    }

    /// What of this host is in the way of the ranges; pure.
    /// - Parameter isFixed: the ranges are those of a cluster, which cannot take others.
    static func overlap(
        _ ranges: AddressRanges, routes: [Route], linkNames: [Int32: String], isFixed: Bool = false
    ) -> NetworkError? {
        let routes: [Route] = withoutEncrypted(routes, linkNames)
        // Our routing rules come before all other tables.
        let tables: [UInt32] = [UInt32(RT_TABLE_MAIN.rawValue), UInt32(RT_TABLE_LOCAL.rawValue)]
        let conflict: RangeConflict? = RangeConflict.first(ranges, routes.filter { tables.contains($0.table) })
        return conflict?.error(ranges, routes, linkNames: linkNames, isFixed: isFixed)
    }

    /// Our WireGuard interface has an address in the container range.
    static func withoutEncrypted(_ routes: [Route], _ linkNames: [Int32: String]) -> [Route] {
        routes.filter { linkNames[$0.link ?? 0] != EncryptedLink.name }
    }

    var ruledRanges: [IPv4Subnet] { [node.ranges.containers, node.ranges.virtual] }

    /// A route into the ranges that came while the node runs, as that of a VPN; pure.
    func lateOverlap(_ routes: [Route], _ links: [Link]) -> Reason? {
        guard let error = Self.overlap(node.ranges, routes: routes, linkNames: links.namesByIndex) else { return nil }
        return Reason(
            .networkFailed, error.message,
            hint: "delete the conflicting route: the daemon cannot restart while it exists")
    }

    var wantedRoutes: [Route] {
        [
            // Locally made packets are only translated after they found a route.
            Route(destination: node.ranges.virtual, target: .link(NetlinkSocket.loopback), source: source),
            // A container that is not there must not be looked for behind the default route.
            Route(destination: node.subnet, target: .blackhole),
        ]
    }

    /// - Parameter isRepair: containers have their addresses already, so a route into the ranges stands in the way only where one of
    ///   ours would take its place.
    func ensure(_ socket: borrowing NetlinkSocket, isRepair: Bool = false) throws(NetworkError) {
        try validate()
        let routes = try socket.routes()
        let names = try socket.links().namesByIndex
        let isFixed = node.overlay != nil
        let own: [IPv4Subnet] = wantedRoutes.map { (route: Route) -> IPv4Subnet in route.destination }
        let rivals: [Route] = routes.filter { (route: Route) -> Bool in !isRepair || own.contains(route.destination) }
        if let error = Self.overlap(node.ranges, routes: rivals, linkNames: names, isFixed: isFixed) {
            // The range that the hint calls free has to be so of all routes.
            throw Self.overlap(node.ranges, routes: routes, linkNames: names, isFixed: isFixed) ?? error
        }

        try Sysctl.set("ipv4/ip_forward", "1")
        try Sysctl.set("ipv4/conf/all/send_redirects", "0")
        // Published ports on 127.0.0.1; the table drops what comes from outside for that range.
        try Sysctl.set("ipv4/conf/all/route_localnet", "1")
        // By default, each client that stops reading holds megabytes of unsent data in the kernel.
        if (try? Sysctl.read("ipv4/tcp_notsent_lowat")) == "\(UInt32.max)" {
            try Sysctl.set("ipv4/tcp_notsent_lowat", "262144")
        }

        try socket.setUp(NetlinkSocket.loopback)
        try lead(socket, wantedRoutes, from: routes, names)
        try socket.addAddress(
            AddressRanges.nameServer,
            link: NetlinkSocket.loopback,
            scope: Int32(RT_SCOPE_LINK.rawValue)
        )
    }

    /// The node's own address among the containers', and its routes, in the place of earlier ones.
    func lead(
        _ socket: borrowing NetlinkSocket, _ wanted: [Route], from routes: [Route], _ names: [Int32: String]
    ) throws(NetworkError) {
        try removeAddresses(socket, keeping: [source])
        try socket.addAddress(source, link: NetlinkSocket.loopback, scope: Int32(RT_SCOPE_UNIVERSE.rawValue))
        let stale = routes.filter { route in
            // What leads to other nodes stays until they are known again.
            route.isOurs && ![OverlayDevice.name, EncryptedLink.name].contains(names[route.link ?? 0])
                && names[route.link ?? 0].flatMap(LinkName.init(link:)) == nil
                && !wanted.contains { $0.destination == route.destination }
        }
        for route in stale {
            try socket.deleteRoute(route)
            // Of a range this node had before.
            if let old = route.source, old != source { try socket.deleteAddress(old, link: NetlinkSocket.loopback) }
        }
        for route in wanted { try socket.setRoute(route) }
        try socket.setRules(for: ruledRanges)
    }

    /// How long and how strictly connections are tracked; there to be set once rules have the kernel do it.
    ///
    /// A packet that tracking does not count to its connection is not translated back. Who gets it never heard of its sender,
    /// and resets the connection.
    static func ensureTracking() throws(NetworkError) {
        // What comes outside of the window, as after losses at high speed, is no stranger's.
        try Sysctl.raise("netfilter/nf_conntrack_tcp_be_liberal", to: 1)
        // One side has said all and waits for the answer: that may take longer than the kernel's own minute.
        try Sysctl.raise("netfilter/nf_conntrack_tcp_timeout_close_wait", to: 3600)
    }

    /// Addresses of ours on `lo`, those of an earlier subnet included.
    private func removeAddresses(
        _ socket: borrowing NetlinkSocket,
        keeping: [IPv4Address]
    ) throws(NetworkError) {
        for address in try socket.addresses()
        where address.link == NetlinkSocket.loopback && address.prefix == 32
            && node.ranges.containers.contains(address.address) && !keeping.contains(address.address)
        {
            try socket.deleteAddress(address.address, link: NetlinkSocket.loopback)
        }
    }

    /// All addresses on `lo` and every route of ours. Settings stay: others may rely on them by now.
    func remove(_ socket: borrowing NetlinkSocket) throws(NetworkError) {
        for route in try socket.routes() where route.isOurs { try socket.deleteRoute(route) }
        try socket.setRules(for: [])
        try removeAddresses(socket, keeping: [])
        try socket.deleteAddress(AddressRanges.nameServer, link: NetlinkSocket.loopback)
    }
}
