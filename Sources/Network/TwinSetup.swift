// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// What IPv6 between containers needs of a node once, besides its table: that packets are passed on, an address on `lo`, routes.
struct TwinSetup {
    /// No link that takes less in one piece has IPv6 (RFC 8200).
    static let mtuMin = 1280

    let node: NodeNetwork
    let twins: IPv6Twins

    /// Whether the kernel was built, and started, with it.
    static var isInKernel: Bool { access("/proc/sys/net/ipv6/conf/all/forwarding", F_OK) == 0 }

    /// Why containers of this machine cannot have IPv6; nil when nothing is in the way.
    /// - Parameter mtu: of their interfaces.
    static func obstacle(mtu: Int?) -> Reason? {
        let what = "containers on this node have IPv4 only"
        guard isInKernel else {
            return Reason(
                .networkFailed, "\(what): the kernel does not support IPv6",
                hint: "boot without `ipv6.disable=1`, or start the daemon without --ipv6")
        }
        if (try? Sysctl.read("ipv6/conf/lo/disable_ipv6")) == "1" {
            return Reason(
                .networkFailed, "\(what): IPv6 is disabled on this machine",
                hint: "run `sysctl -w net.ipv6.conf.lo.disable_ipv6=0` and restart the daemon")
        }
        guard let mtu, mtu < mtuMin else { return nil }
        return Reason(
            .networkFailed, "\(what): their MTU is \(mtu), and IPv6 needs at least \(mtuMin)",
            hint: "raise the MTU of the interface that connects to the other nodes; the smallest of all nodes counts")
    }

    /// As for IPv4; and what is nobody's must not be looked for behind the default route.
    var wantedRoutes: [Route] {
        NodeSetup(node: node).wantedRoutes
            + [Route(destination: IPv4Subnet(IPv4Address(value: 0), prefix: 0), target: .blackhole)]
    }

    func ensure() throws(NetworkError) {
        try Self.remove(except: twins)
        let socket = try NetlinkSocket(twins: twins)
        let links = try socket.links()
        try Self.passOn(links.map(\.name))
        let names = links.namesByIndex
        try NodeSetup(node: node).lead(socket, wantedRoutes, from: try socket.routes(), names)
    }

    /// Has the kernel pass on packets of IPv6.
    private static func passOn(_ links: [String]) throws(NetworkError) {
        guard try Sysctl.read(forwarding) != "1" else { return }
        // Who passes packets on believes no router any more, and would lose the way out he has from one, unless told otherwise.
        for link in links + ["default"] where (try? Sysctl.read("ipv6/conf/\(link)/accept_ra")) == "1" {
            try Sysctl.set("ipv6/conf/\(link)/accept_ra", "2")
        }
        try Sysctl.set(forwarding, "1")
    }

    private static let forwarding = "ipv6/conf/all/forwarding"

    /// What is not there, a line each.
    func missing() throws(NetworkError) -> [String] {
        let socket = try NetlinkSocket(twins: twins)
        let (routes, source) = (try socket.routes(), node.subnet[1])
        var missing = try Sysctl.read(Self.forwarding) == "1" ? [] : ["the setting net.ipv6.conf.all.forwarding=1"]
        if !(try socket.addresses()).contains(where: { $0.link == NetlinkSocket.loopback && $0.address == source }) {
            missing.append("the address \(twins[source]) on lo")
        }
        for wanted in wantedRoutes where !routes.contains(where: { wanted.isMet(by: $0) }) {
            missing.append("the route to \(twins[wanted.destination])")
        }
        return missing + (try socket.missingRules(for: NodeSetup(node: node).ruledRanges))
    }

    /// Routes and addresses that an earlier run left: of a cluster the node was in before, or of a time with IPv6.
    static func remove(except present: IPv6Twins?) throws(NetworkError) {
        guard isInKernel else { return }
        for twins in try NetlinkSocket().routedTwins() where twins != present {
            let socket = try NetlinkSocket(twins: twins)
            try socket.setRules(for: [])
            for route in try socket.routes() where route.isOurs { try socket.deleteRoute(route) }
            for address in try socket.addresses() where address.link == NetlinkSocket.loopback {
                try socket.deleteAddress(address.address, link: address.link)
            }
        }
    }
}

extension NetlinkSocket {
    /// Those that routes of ours lead to.
    fileprivate func routedTwins() throws(NetworkError) -> Set<IPv6Twins> {
        Set(
            try dump("routes", { rtnl_route_alloc_cache($0, AF_INET6, 0, $1) }) { raw in
                guard rtnl_route_get_protocol(raw) == Route.protocolNumber, let destination = rtnl_route_get_dst(raw),
                    nl_addr_get_len(destination) == 16, let bytes = nl_addr_get_binary_addr(destination),
                    let address = IPv6Address(bytes: UnsafeRawBufferPointer(start: bytes, count: 16))
                else { return nil }
                return IPv6Twins(of: address)
            })
    }
}

extension Sysctl {
    /// Whether a link of ours has IPv6; then without addresses and routes that the kernel would give it by itself.
    static func setIPv6(_ link: String, _ isOn: Bool) throws(NetworkError) {
        let settings = "ipv6/conf/\(link)"
        guard isOn else { return try setIfPresent("\(settings)/disable_ipv6", "1") }
        // 1: none is made.
        if (try? read("\(settings)/addr_gen_mode")) == "1", (try? read("\(settings)/disable_ipv6")) == "0" { return }
        try set("\(settings)/disable_ipv6", "1")
        try set("\(settings)/accept_ra", "0")
        try set("\(settings)/addr_gen_mode", "1")
        try set("\(settings)/disable_ipv6", "0")
    }
}
