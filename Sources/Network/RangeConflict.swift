// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What of this machine stands in the way of our address ranges. Pure.
///
/// A route to more than a range, as a VPN's to 10.0.0.0/8, is none: ours are more specific, and our routing rules come first.
/// What is lost is a route into a range, an address of this machine in it, and a gateway there.
struct RangeConflict: Hashable, Sendable {
    var range: IPv4Subnet
    var route: Route

    /// The widest one of the host, which names the network and not each address of it.
    static func first(_ ranges: AddressRanges, _ routes: [Route]) -> RangeConflict? {
        let found = [ranges.containers, ranges.virtual].flatMap { range in
            foreign(routes).filter { isIn(range, $0) }.map { RangeConflict(range: range, route: $0) }
        }
        return found.min {
            ($0.route.destination.prefix, $0.route.destination.network)
                < ($1.route.destination.prefix, $1.route.destination.network)
        }
    }

    /// Routes that neither we nor our addresses on `lo` brought.
    private static func foreign(_ routes: [Route]) -> [Route] {
        routes.filter { !$0.isOurs && !($0.link == NetlinkSocket.loopback && $0.destination.prefix == 32) }
    }

    private static func isIn(_ range: IPv4Subnet, _ route: Route) -> Bool {
        if range.prefix <= route.destination.prefix, range.contains(route.destination.network) { return true }
        if case .gateway(let gateway, _) = route.target { return range.contains(gateway) }
        return false
    }

    /// A range as large that nothing of this machine leads to; where all private ones have a route, one without a conflict.
    static func free(prefix: Int, _ routes: [Route], beside others: [IPv4Subnet]) -> IPv4Subnet? {
        let candidates = pools.filter { $0.prefix <= prefix }.flatMap { pool -> [IPv4Subnet] in
            let size = 1 << (32 - prefix)
            // Enough of each, however small the ranges are.
            return (0..<min(256, 1 << (prefix - pool.prefix))).map { IPv4Subnet(pool[$0 * size], prefix: prefix) }
        }.filter { candidate in !others.contains { $0.overlaps(candidate) } }
        let foreign = foreign(routes)
        return candidates.first { candidate in
            !foreign.contains { $0.destination.prefix > 0 && $0.destination.overlaps(candidate) }
                && !foreign.contains { isIn(candidate, $0) }
        } ?? candidates.first { candidate in !foreign.contains { isIn(candidate, $0) } }
    }

    /// Replaces each range that a route of any table leads into, if another one is free.
    static func avoid(_ ranges: AddressRanges, _ routes: [Route]) -> AddressRanges {
        var chosen: AddressRanges = ranges
        for path in [\AddressRanges.containers, \.virtual] {
            let range: IPv4Subnet = ranges[keyPath: path]
            guard foreign(routes).contains(where: { isIn(range, $0) }) else { continue }
            let others: [IPv4Subnet] = [chosen.containers, chosen.virtual]
            chosen[keyPath: path] = free(prefix: range.prefix, routes, beside: others) ?? range
        }
        return chosen
    }

    /// Private addresses (RFC 1918), those first that fewest others use.
    private static let pools = ["10.192.0.0/11", "10.128.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "10.0.0.0/9"]
        .compactMap { IPv4Subnet($0) }

    /// - Parameter isFixed: the ranges are those of a cluster.
    func error(
        _ ranges: AddressRanges, _ routes: [Route], linkNames: [Int32: String], isFixed: Bool
    ) -> NetworkError {
        let name = "\(route.destination)" + (route.link.flatMap { linkNames[$0] }.map { " dev \($0)" } ?? "")
        var message = "range \(range) overlaps the route \(name) of this host"
        if !range.contains(route.destination.network), case .gateway(let gateway, _) = route.target {
            message = "range \(range) contains this host's gateway \(gateway) (route \(name))"
        }
        let flag = range == ranges.containers ? "--container-subnet" : "--virtual-subnet"
        let free = Self.free(prefix: range.prefix, routes, beside: [ranges.containers, ranges.virtual])
        let hint: String
        if isFixed {
            hint =
                "delete the conflicting route (ip route delete \(name)); a cluster's address ranges cannot be "
                + "changed"
        } else if let free {
            hint = "use the free range \(free): hivemind daemon \(flag) \(free)"
        } else {
            hint = "choose a free range with \(flag)"
        }
        return NetworkError(.overlap, message, hint: hint)
    }
}
