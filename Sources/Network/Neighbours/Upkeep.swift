// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What somebody undid of the node's network.
struct Damage: Hashable, Sendable {
    enum Part: Hashable, Sendable {
        case node, overlay
        case table(RuleFamily)
        case container(LinkName)
    }

    var part: Part
    /// What is missing, for the log: "the route to 10.211.0.0/16".
    var missing: [String]

    /// What repairs are paced by: a fight about one route does not hold up the repair of another.
    var subject: String { "\(place): \(missing.joined(separator: ", "))" }

    private var place: String {
        switch part {
        case .node: "node"
        case .overlay: "overlay"
        case .table(let family): family == .v4 ? "table" : "table of IPv6"
        case .container(let name): name.description
        }
    }
}

extension NodeSetup {
    /// Settings that containers need, with their values.
    private static let settings = [("ipv4/ip_forward", "1"), ("ipv4/conf/all/route_localnet", "1")]

    /// Cheap enough for every look: nobody tells when they change.
    static func missingSettings() throws(NetworkError) -> [String] {
        var missing: [String] = []
        for (name, value) in settings where try Sysctl.read(name) != value {
            missing.append("the setting net.\(name.split(separator: "/").joined(separator: "."))=\(value)")
        }
        return missing
    }

    /// The setting by which this one link passes on nothing that comes in by it; nil when it does, or is gone.
    static func missingForwarding(_ link: String) -> String? {
        let name: String = "ipv4/conf/\(link)/forwarding"
        // The general setting changes that of every link, and so does its repair.
        guard (try? Sysctl.read(name)) == "0", (try? Sysctl.read("ipv4/ip_forward")) == "1" else { return nil }
        // With slashes: names of links may have dots.
        return "net/\(name)=1"
    }

    /// Addresses and routes of the node itself that are not there.
    func missing(_ routes: [Route], _ addresses: [LinkAddress]) -> [String] {
        let own = Set(addresses.filter { $0.link == NetlinkSocket.loopback }.map(\.address))
        return [source, AddressRanges.nameServer].filter { !own.contains($0) }.map { "the address \($0) on lo" }
            + wantedRoutes.filter { wanted in !routes.contains { wanted.isMet(by: $0) } }
            .map { "the route to \($0.destination)" }
    }
}

extension Route {
    /// The kernel fills in what was not said.
    func isMet(by other: Route) -> Bool {
        other.isOurs && other.destination == destination && other.target == target && other.table == table
            && other.leadsOut == leadsOut && (source == nil || other.source == source)
    }
}

extension Attachment {
    /// What of the container's interface is not there, on either side; nil when all is.
    /// - Parameters:
    ///   - insideToo: looks into its namespace, which costs two threads and four requests.
    ///   - twins: whose routes these are; nil for those of IPv4.
    func missing(
        _ links: [String: Link], _ routes: [Route], insideToo: Bool, _ twins: IPv6Twins? = nil
    ) throws(NetworkError) -> String? {
        let family = twins.map { RuleFamily.v6($0) } ?? .v4
        guard let link = links[name.description] else { return "interface \(name)" }
        if !link.isUp { return "interface \(name), which was down" }
        let target = Route.Target.link(link.index)
        if !routes.contains(where: { $0.destination == IPv4Subnet(address, prefix: 32) && $0.target == target }) {
            return "the route to \(family.text(address))"
        }
        if twins == nil, let setting = NodeSetup.missingForwarding(link.name) { return "the setting \(setting)" }
        guard insideToo, NetworkNamespace.exists(path) else { return nil }
        let inside = try NetworkNamespace.run(in: path) { () throws(NetworkError) in try Inside.look(twins) }
        guard inside.interface?.isUp == true else { return "interface \(Self.interface) in the container" }
        if !inside.addresses.contains(address) { return "the address \(family.text(address)) in the container" }
        guard inside.hasWayOut else { return "the default route in the container" }
        // The kernel's news of neighbours are too many to listen to: the next thorough look finds this.
        let index: Int32 = inside.interface?.index ?? 0
        let knowsGateway: Bool = try NetworkNamespace.run(in: path) { () throws(NetworkError) -> Bool in
            try Inside.knowsGateway(index, twins)
        }
        return knowsGateway ? nil : "the gateway's neighbour entry in the container"
    }

    /// The daemon was started with IPv6, or without, when it was not so before.
    func hasOtherFamilies() -> Bool {
        guard let isOff = try? Sysctl.read("ipv6/conf/\(name)/disable_ipv6") else { return false }
        return (isOff == "1") != (twins == nil)
    }
}
