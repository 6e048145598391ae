// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What balancing and attachments add to the fixed table: elements of its maps and sets.
///
/// A service costs one element plus one per endpoint, and shares its chain with all services of as many endpoints, so
/// that a change of one endpoint is four elements at any size of the cluster.
struct RuleElements: Equatable, Sendable {
    enum Collection: String, CaseIterable, Sendable {
        /// VIP : chain
        case svc
        /// VIPs without a ready endpoint. The node's own programs, such as the web proxy, are refused there.
        case starting
        /// VIP . slot : endpoint
        case ep
        /// VIP . protocol . port : chain, for ports that are forwarded to another container port
        case svc_port
        /// VIP . port . slot : endpoint . port
        case ep_tcp, ep_udp
        /// Protocol . port : chain
        case hostport
        /// Port . slot : endpoint . port
        case hp_tcp, hp_udp
        /// Protocol . port, published without an endpoint
        case hp_none
        /// Address . protocol . port : chain, for ports published on one address
        case bound
        /// The same without an endpoint
        case bound_none
        /// Protocol . port, published: each counts the connections that were led to a container
        case port_led
        /// The same: those that were refused
        case port_refused
        /// Container . same container: it reached itself through its service
        case hairpin
        /// Link . the only address that may come out of it
        case antispoof
        /// Guarded container : chain
        case guards
        /// Number of a guard . container that may call
        case callers
        /// The same . protocol . port
        case port_callers
        /// Number of a guard . clients outside that may call
        case clients
        /// The same . protocol . port
        case port_clients
        /// Containers that reach containers alone
        case confined
        /// Container whose calls are limited : chain
        case limits
        /// Number of a limit . container that may be called
        case goals
        /// The same . protocol . port
        case port_goals
        /// Number of a limit . addresses outside that may be called
        case ranges
        /// The same . protocol . port
        case port_ranges
        /// Container . slot : zone that it accepts
        case doors
        /// Zone . container in it
        case members
        /// The same . protocol . port
        case port_members
        /// Has the element 0 while containers without a door or guard accept no container.
        case zoning

        var isSet: Bool {
            switch self {
            case .svc, .ep, .svc_port, .ep_tcp, .ep_udp, .hostport, .hp_tcp, .hp_udp, .bound, .guards, .limits, .doors:
                false
            case .starting, .hp_none, .bound_none, .port_led, .port_refused, .hairpin, .antispoof, .callers,
                .port_callers,
                .clients, .port_clients, .confined, .goals, .port_goals, .ranges, .port_ranges, .members, .port_members,
                .zoning:
                true
            }
        }
        /// Looked up by the rules of a chain some verdict led to. Ranges are too, but may not overlap meanwhile.
        var isBehindVerdict: Bool {
            [.ep, .ep_tcp, .ep_udp, .hp_tcp, .hp_udp, .callers, .port_callers, .goals, .port_goals].contains(self)
        }
    }

    /// Slots the maps are declared for.
    static let endpointsMax = 1000

    /// Key : value; the value is empty in a set.
    private(set) var elements: [Collection: [String: String]] = [:]
    /// Some element leads to each.
    private var used: Set<BalanceChain> = []
    /// For one endpoint less. The kernel goes through all services and endpoints for a new chain, and one that has died is not to
    /// wait for that.
    private var ahead: Set<BalanceChain> = []
    var chains: Set<BalanceChain> { used.union(ahead) }
    private let family: RuleFamily

    init(_ family: RuleFamily = .v4) { self.family = family }

    private mutating func add(_ collection: Collection, _ key: String, _ value: String = "") {
        guard family == .v4 || family.collections.contains(collection) else { return }
        elements[collection, default: [:]][key] = value
    }

    private mutating func use(
        _ kind: BalanceChain.Kind, _ endpoints: Int, spreadBy key: UInt32, _ balance: BalanceMode?
    ) -> BalanceChain {
        let chain = BalanceChain(kind, endpoints: endpoints, spreadBy: key, balance: balance)
        used.insert(chain)
        // The chain for a single one is shared by all.
        if endpoints > 2 { ahead.insert(BalanceChain(kind, endpoints: endpoints - 1, spreadBy: key, balance: balance)) }
        return chain
    }

    /// A published port another service here already holds stays with the first.
    mutating func add(_ service: BalancedService) {
        let endpoints = service.endpoints.prefix(Self.endpointsMax)
        if !endpoints.isEmpty {
            let chain = use(.virtual, endpoints.count, spreadBy: service.vip.value, service.balance)
            let vip = family.text(service.vip)
            add(.svc, vip, "goto \(chain)")
            if service.isStarting == true { add(.starting, vip) }
            for (slot, endpoint) in endpoints.enumerated() { add(.ep, "\(vip) . \(slot)", family.text(endpoint)) }
            for port in service.forwarded ?? [] {
                let chain = use(
                    .forwarded, endpoints.count, spreadBy: service.vip.value &+ UInt32(port.port), service.balance)
                add(.svc_port, "\(vip) . \(Self.element(port.outer))", "goto \(chain)")
                for (slot, endpoint) in endpoints.enumerated() {
                    add(
                        port.outer.protocol == .tcp ? .ep_tcp : .ep_udp, "\(vip) . \(port.port) . \(slot)",
                        "\(family.text(endpoint)) . \(port.containerPort)")
                }
            }
        }
        for port in service.ports { add(port, service.publicEndpoints.prefix(Self.endpointsMax), service.balance) }
    }

    /// The maps for published ports have no address in their key, so it uses those for forwarded ports, and is not counted.
    mutating func add(_ port: PublishedPort, _ further: RuleState.FurtherAddress) {
        guard family == .v4, let address = port.hostAddress?.v4 else { return }
        let key: String = "\(address) . \(Self.element(HostPort(port)))"
        let endpoints: ArraySlice<IPv4Address> = further.endpoints.prefix(Self.endpointsMax)
        guard !endpoints.isEmpty else { return add(.bound_none, key) }
        add(.bound, key, "goto \(use(.forwarded, endpoints.count, spreadBy: UInt32(port.hostPort), further.balance))")
        for (slot, endpoint) in endpoints.enumerated() {
            add(
                port.protocol == .tcp ? .ep_tcp : .ep_udp, "\(address) . \(port.hostPort) . \(slot)",
                "\(endpoint) . \(port.containerPort)")
        }
    }

    mutating func add(_ pin: PinnedPort) { add(pin.port, [pin.endpoint], nil) }

    /// One of an IPv6 address alone is the relay's.
    private mutating func add(
        _ port: PublishedPort, _ endpoints: ArraySlice<IPv4Address>, _ balance: BalanceMode?
    ) {
        guard port.isOnIPv4, family == .v4 else { return }
        // Whatever the endpoints, these elements stay, and with them what they have counted.
        for counter in [Collection.port_led, .port_refused] { add(counter, Self.element(HostPort(port))) }
        let isBound = port.hostAddress != nil
        let key = (port.hostAddress.map { "\($0) . " } ?? "") + "\(port.protocol.rawValue) . \(port.hostPort)"
        guard !endpoints.isEmpty else { return add(isBound ? .bound_none : .hp_none, key) }
        let chain = use(.published, endpoints.count, spreadBy: UInt32(port.hostPort), balance)
        add(isBound ? .bound : .hostport, key, "goto \(chain)")
        let map: Collection = port.protocol == .tcp ? .hp_tcp : .hp_udp
        for (slot, endpoint) in endpoints.enumerated() {
            add(map, "\(port.hostPort) . \(slot)", "\(endpoint) . \(port.containerPort)")
        }
    }

    mutating func add(_ link: LinkName, _ address: IPv4Address) {
        let address = family.text(address)
        add(.antispoof, "\"\(link)\" . \(address)")
        add(.hairpin, "\(address) . \(address)")
    }

    mutating func add(_ item: NetworkGuard) {
        let chain = BalanceChain(guarding: item.number)
        used.insert(chain)
        for address in item.addresses { add(.guards, family.text(address), "goto \(chain)") }
        add(item.callers, item.portCallers, item.number, .callers, .port_callers)
        // The relay knows who comes by IPv6.
        if family == .v4 { add(item.clients, item.number, .clients, .port_clients) }
    }

    mutating func add(_ item: NetworkLimit) {
        let chain = BalanceChain(limiting: item.number)
        used.insert(chain)
        // What it lets through is still to be let in.
        for address in item.addresses { add(.limits, family.text(address), "jump \(chain)") }
        add(item.goals, item.portGoals, item.number, .goals, .port_goals)
        add(item.ranges, item.number, .ranges, .port_ranges)
    }

    /// Containers at the other end.
    private mutating func add(
        _ addresses: [IPv4Address], _ ports: [PortPeers], _ number: UInt32, _ whole: Collection, _ single: Collection
    ) {
        for address in addresses { add(whole, "\(number) . \(family.text(address))") }
        for peers in ports {
            for address in peers.addresses {
                add(single, "\(number) . \(family.text(address)) . \(Self.element(peers.port))")
            }
        }
    }

    /// Addresses outside, of the family of this table.
    private mutating func add(
        _ ranges: [OutsideRange], _ number: UInt32, _ whole: Collection, _ single: Collection
    ) {
        for item in ranges where (item.range.v4 != nil) == (family == .v4) {
            let key = "\(number) . \(item.range)"
            if let port = item.port { add(single, "\(key) . \(Self.element(port))") } else { add(whole, key) }
        }
    }

    mutating func add(_ door: NetworkZones.Door) {
        add(.doors, "\(family.text(door.address)) . \(door.slot)", ZoneRules.text(door.zone))
    }

    mutating func add(_ member: NetworkZones.Member) {
        let key: String = "\(ZoneRules.text(member.zone)) . \(family.text(member.address))"
        if let port = member.port { add(.port_members, "\(key) . \(Self.element(port))") } else { add(.members, key) }
    }

    mutating func addZoning() { add(.zoning, "0") }

    mutating func add(confined address: IPv4Address) { add(.confined, family.text(address)) }

    private static func element(_ port: HostPort) -> String { "\(port.protocol.rawValue) . \(port.number)" }

    /// The transactions from this state to `new`, to be made in this order, and the chains there are afterwards.
    ///
    /// The kernel reads the generation anew for every chain and lookup, so a packet may meet a transaction halfway: a
    /// verdict of the new one, then a chain or a slot of the old one, and find nothing. Hence chains come before what
    /// leads to them, and slots go after it.
    ///
    /// Deleting what is not there, or adding a key with another value, makes the kernel refuse the whole transaction:
    /// hence from the state that is known to be there.
    /// - Parameter chains: those that exist; none is deleted here.
    func changes(
        to new: RuleElements,
        chains known: Set<BalanceChain>
    ) -> (transactions: [String], chains: Set<BalanceChain>) {
        var deletions = ""
        var additions = ""
        var leftovers = ""
        for collection in Collection.allCases {
            let before = elements[collection] ?? [:]
            let after = new.elements[collection] ?? [:]
            let gone = before.filter { after[$0.key] != $0.value }.keys.sorted()
            let late = collection.isBehindVerdict ? gone.filter { after[$0] == nil } : []
            deletions += new.command("delete", collection, late.isEmpty ? gone : gone.filter { after[$0] != nil })
            leftovers += new.command("delete", collection, late)
            additions += new.command(
                "add", collection,
                after.filter { before[$0.key] != $0.value }.sorted { $0.key < $1.key }
                    .map { $0.value.isEmpty ? $0.key : "\($0.key) : \($0.value)" })
        }
        // In an empty table a chain costs nothing.
        let first = (known.isEmpty ? new.chains : new.used).subtracting(known)
        let last = new.ahead.subtracting(known).subtracting(first)
        let transactions = [new.additions(of: first), deletions + additions, leftovers + new.additions(of: last)]
        return (transactions.filter { !$0.isEmpty }, known.union(new.chains))
    }

    /// The transactions to this state from whatever elements the collections hold.
    func refill(chains known: Set<BalanceChain>) -> (transactions: [String], chains: Set<BalanceChain>) {
        var flush = ""
        for collection in family.collections {
            flush += "flush \(collection.isSet ? "set" : "map") \(family.table) \(collection.rawValue)\n"
        }
        let elements = RuleElements(family).changes(to: self, chains: chains).transactions.joined()
        return (
            [additions(of: chains.subtracting(known)), flush + elements].filter { !$0.isEmpty },
            known.union(chains)
        )
    }

    private func additions(of chains: Set<BalanceChain>) -> String {
        var text = ""
        for chain in chains.sorted() {
            text += "add chain \(family.table) \(chain)\n"
            for rule in chain.rules(family) { text += "add rule \(family.table) \(chain) \(rule)\n" }
        }
        return text
    }

    private func command(_ verb: String, _ collection: Collection, _ list: [String]) -> String {
        guard !list.isEmpty else { return "" }
        return "\(verb) element \(family.table) \(collection.rawValue) { \(list.joined(separator: ", ")) }\n"
    }
}

/// A chain shared by everything with the same number of endpoints: its rule chooses a slot and looks the endpoint up in a
/// map. Of those that count connections there are many, each made when it is needed. Or that of a guard, which
/// looks up who calls, or of a limit, which looks up who is called.
struct BalanceChain: Hashable, Comparable, Sendable, CustomStringConvertible {
    enum Kind: String, CaseIterable, Sendable {
        case virtual = "rr", published = "hp", guarded = "gd", limited = "lm"
        case randomVirtual = "rv", randomPublished = "rp"
        case sourceVirtual = "sv", sourcePublished = "sp"
        case forwarded = "fw", randomForwarded = "rf", sourceForwarded = "sf"
    }

    let kind: Kind
    /// Of a guard or limit: its number.
    let endpoints: Int
    let group: UInt32

    /// Services that share a counter and are called in turn may each come to one replica for good. Addresses are given out from the
    /// lowest, so the first 131 share none; a prime keeps round numbers of ports apart as well. There are no more, and fewer for large
    /// services, because every command reads the list of chains: a thousand cost it 4 ms.
    private static func groups(endpoints: Int) -> UInt32 {
        if endpoints < 2 { return 1 }
        return endpoints <= 8 ? 131 : 13
    }

    /// - Parameter balance: of a service; with one endpoint there is nothing to choose.
    init(_ kind: Kind, endpoints: Int, spreadBy key: UInt32, balance: BalanceMode? = nil) {
        self.kind = endpoints > 1 ? kind.choosing(balance ?? .roundRobin) : kind
        self.endpoints = endpoints
        group = self.kind == kind ? key % Self.groups(endpoints: endpoints) : 0
    }

    init(guarding number: UInt32) { (kind, endpoints, group) = (.guarded, Int(number), 0) }

    init(limiting number: UInt32) { (kind, endpoints, group) = (.limited, Int(number), 0) }

    /// - Parameter name: as `description` gives it; nil for another chain's.
    init?(name: Substring) {
        let numbers = name.dropFirst(2).split(separator: "_", omittingEmptySubsequences: false)
        guard let kind = Kind(rawValue: String(name.prefix(2))), numbers.count == 2, let endpoints = Int(numbers[0]),
            let group = UInt32(numbers[1])
        else { return nil }
        (self.kind, self.endpoints, self.group) = (kind, endpoints, group)
        guard description == name else { return nil }
    }

    var description: String { "\(kind.rawValue)\(endpoints)_\(group)" }

    func rules(_ family: RuleFamily) -> [String] {
        switch kind {
        case .virtual: virtualRules(family, "numgen inc mod \(endpoints)")
        case .randomVirtual: virtualRules(family, "numgen random mod \(endpoints)")
        case .sourceVirtual: virtualRules(family, bySource(family))
        case .published: publishedRules("numgen inc mod \(endpoints)")
        case .randomPublished: publishedRules("numgen random mod \(endpoints)")
        case .sourcePublished: publishedRules(bySource(.v4))
        case .forwarded: forwardedRules(family, "numgen inc mod \(endpoints)")
        case .randomForwarded: forwardedRules(family, "numgen random mod \(endpoints)")
        case .sourceForwarded: forwardedRules(family, bySource(family))
        case .guarded: guardRules(family)
        case .limited: limitRules(family)
        }
    }

    /// With one seed for all nodes, a client comes to the same endpoint through each of them.
    private func bySource(_ family: RuleFamily) -> String {
        "jhash \(family.header) saddr mod \(endpoints) seed 0x5eed"
    }

    private func virtualRules(_ family: RuleFamily, _ slot: String) -> [String] {
        ["dnat \(family.header) to \(family.header) daddr . \(slot) map @ep"]
    }

    private func forwardedRules(_ family: RuleFamily, _ slot: String) -> [String] {
        PortProtocol.allCases.map(\.rawValue).map { name in
            "meta l4proto \(name) dnat \(family.header) to \(family.header) daddr . \(name) dport . \(slot) map @ep_\(name)"
        }
    }

    /// Only the first packet of a connection comes here.
    private func publishedRules(_ slot: String) -> [String] {
        var rules = ["meta l4proto . th dport @port_led continue"]
        for name in [PortProtocol.tcp.rawValue, PortProtocol.udp.rawValue] {
            rules.append("meta l4proto \(name) dnat ip to \(name) dport . \(slot) map @hp_\(name)")
        }
        return rules
    }

    /// The key of a lookup cannot be a constant; a counter that has but one value is as good.
    private var number: String { "numgen inc mod 1 offset \(endpoints)" }

    /// Of the container, or what is called outside.
    private static let port = "meta l4proto . th dport"

    /// The same in a set of ranges. There nftables 1.0.6 has the one byte of `meta l4proto` turned round, which newer kernels
    /// refuse. A first packet of IPv6 with further headers is found in no such set.
    private static func rangePort(_ family: RuleFamily) -> String {
        "\(family == .v4 ? "ip protocol" : "ip6 nexthdr") . th dport"
    }

    /// What another node let through may be known there already and not here: dropped, it comes again a second later, as clients do
    /// by themselves. Whoever is refused was refused there at once.
    static let refusal = ["iifname \"\(OverlayDevice.name)\" drop", "goto refuse"]

    private func guardRules(_ family: RuleFamily) -> [String] {
        let (key, outside) = ("\(number) . \(family.header) saddr", "iifname != \"\(LinkName.prefix)*\"")
        let callers = ["\(key) @callers accept", "\(key) . \(Self.port) @port_callers accept"]
        let clients = [
            "\(outside) \(key) @clients accept", "\(outside) \(key) . \(Self.rangePort(family)) @port_clients accept",
        ]
        return callers + (family == .v4 ? clients : []) + Self.refusal
    }

    private func limitRules(_ family: RuleFamily) -> [String] {
        let (key, outside) = ("\(number) . \(family.header) daddr", "oifname != \"\(LinkName.prefix)*\"")
        return [
            "\(key) @goals return", "\(key) . \(Self.port) @port_goals return", "\(outside) \(key) @ranges return",
            "\(outside) \(key) . \(Self.rangePort(family)) @port_ranges return",
        ] + Self.refusal
    }

    static func < (left: Self, right: Self) -> Bool {
        (left.kind.rawValue, left.endpoints, left.group) < (right.kind.rawValue, right.endpoints, right.group)
    }
}

extension BalanceChain.Kind {
    /// The kind that leads to the same, and chooses so.
    fileprivate func choosing(_ balance: BalanceMode) -> Self {
        switch (self, balance) {
        case (.virtual, .random): .randomVirtual
        case (.virtual, .source): .sourceVirtual
        case (.published, .random): .randomPublished
        case (.published, .source): .sourcePublished
        case (.forwarded, .random): .randomForwarded
        case (.forwarded, .source): .sourceForwarded
        default: self
        }
    }
}
