// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What a node's filters must let through. Pure.
struct NeededTraffic: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        case names, containers, wayOut
        /// By IPv6.
        case twins, twinsWayOut
        case published(HostPort)
        case web(UInt16)
        case publicDNS
        case node(IPv4Address)
        /// What the link that encrypts gives out again.
        case decrypted

        var description: String {
            switch self {
            case .names: "DNS lookups from containers"
            case .containers: "traffic between containers"
            case .wayOut: "outbound traffic from containers"
            case .twins: "IPv6 traffic between containers"
            case .twinsWayOut: "outbound IPv6 traffic from containers"
            case .published(let port): "published port \(port)"
            case .web(let port): "web route port \(port)"
            case .publicDNS: "DNS queries for the cluster domain"
            case .node(let address): "traffic from the node at \(address)"
            case .decrypted: "encrypted traffic from other nodes"
            }
        }
    }

    /// A node and what it has to do with others.
    struct Situation: Hashable, Sendable {
        var node: NodeNetwork
        /// The link that leads away; nil for a machine without one.
        var uplink: String?
        /// The same for IPv6.
        var twinsUplink: String?
        var published: [PublishedPort] = []
        var others: [IPv4Address] = []
        /// TCP, of the node itself.
        var web: [UInt16] = []
        /// Published by IPv6 on every address, where the node itself takes what comes.
        var relayed: [HostPort] = []
        /// Where the node answers for the cluster domain.
        var dns: [HostPort] = []
        /// For each of `others`, where its packets arrive. Without an entry, that is the uplink.
        var arrivals: [IPv4Address: Arrival] = [:]
    }

    struct Arrival: Hashable, Sendable {
        var link: String
        /// Of this node.
        var address: IPv4Address
    }

    var kind: Kind
    var packet: PacketFilter.Packet
    var hook: PacketFilter.Hook

    /// Stands for any address elsewhere (RFC 5737).
    private static let elsewhere = IPAddress.v4(IPv4Address(value: 198 << 24 | 51 << 16 | 100 << 8 | 1))
    /// The same (RFC 3849).
    private static let twinsElsewhere = IPAddress.v6(IPv6Address(high: 0x2001_0db8 << 32, low: 1))
    /// Published ports that are looked at: rules rarely tell one from the other.
    private static let portsMax = 100
    /// TCP, of the API and of other nodes.
    static let nodePorts = [StandardPorts.api, StandardPorts.peers]

    static func all(_ situation: Situation) -> [NeededTraffic] {
        let (node, some, other) = (situation.node, "\(LinkName.prefix)a", "\(LinkName.prefix)b")
        let (here, there) = (IPAddress.v4(node.subnet[2]), IPAddress.v4(node.subnet[3]))
        typealias Packet = PacketFilter.Packet
        var all: [NeededTraffic] = []
        func need(_ kind: Kind, at hook: PacketFilter.Hook, _ packet: Packet) {
            all.append(NeededTraffic(kind: kind, packet: packet, hook: hook))
        }
        for transport in [PortProtocol.udp, .tcp] {
            need(
                .names, at: .input,
                Packet(
                    input: some, source: here, destination: .v4(AddressRanges.nameServer), transport: transport,
                    port: 53))
        }
        need(.containers, at: .forward, Packet(input: some, output: other, source: here, destination: there, port: 80))
        if let twins = node.twins {
            let (here, there) = (IPAddress.v6(twins[node.subnet[2]]), IPAddress.v6(twins[node.subnet[3]]))
            need(.twins, at: .forward, Packet(input: some, output: other, source: here, destination: there, port: 80))
            if let uplink = situation.twinsUplink {
                need(
                    .twinsWayOut, at: .forward,
                    Packet(input: some, output: uplink, source: here, destination: twinsElsewhere, port: 443))
            }
        }
        guard let uplink = situation.uplink else { return all }
        need(
            .wayOut, at: .forward, Packet(input: some, output: uplink, source: here, destination: elsewhere, port: 443))
        for port in situation.published.prefix(portsMax) {
            need(
                .published(HostPort(port)), at: .forward,
                Packet(
                    input: uplink, output: some, source: elsewhere, destination: here, transport: port.protocol,
                    port: port.containerPort, isTranslated: true))
        }
        for port in situation.web {
            need(
                .web(port), at: .input,
                Packet(
                    input: uplink, source: elsewhere, destination: .v4(node.overlay?.address ?? node.subnet[1]),
                    port: port))
        }
        for port in situation.dns {
            let packet = Packet(
                input: uplink, source: elsewhere, destination: .v4(node.overlay?.address ?? node.subnet[1]),
                transport: port.protocol, port: port.number)
            need(.publicDNS, at: .input, packet)
        }
        guard let end = node.overlay else { return all }
        if end.encryption != nil {
            need(
                .decrypted, at: .input,
                Packet(
                    input: EncryptedLink.name, source: .v4(node.ranges.containers.network),
                    destination: .v4(node.subnet.network), transport: .udp, port: end.port))
        }
        for address in situation.others {
            let arrival: Arrival = situation.arrivals[address] ?? Arrival(link: uplink, address: end.address)
            for (transport, port) in end.underlayPorts.map({ (PortProtocol.udp, $0) }) + nodePorts.map({ (.tcp, $0) }) {
                need(
                    .node(address), at: .input,
                    Packet(
                        input: arrival.link, source: .v4(address), destination: .v4(arrival.address),
                        transport: transport, port: port))
            }
        }
        return all
    }
}

/// One rule, or policy, and what it stops. Pure.
struct Blockade: Hashable, Sendable {
    var culprit: PacketFilter.Culprit
    var hook: PacketFilter.Hook
    /// In the order of `NeededTraffic.all`, each once.
    var stopped: [NeededTraffic.Kind]

    static func all(_ filter: PacketFilter, _ needed: [NeededTraffic]) -> [Blockade] {
        var found: [Blockade] = []
        for traffic in needed {
            for culprit in filter.culprits(traffic.packet, at: traffic.hook) {
                if let index = found.firstIndex(where: { $0.culprit == culprit }) {
                    if !found[index].stopped.contains(traffic.kind) { found[index].stopped.append(traffic.kind) }
                } else {
                    found.append(Blockade(culprit: culprit, hook: traffic.hook, stopped: [traffic.kind]))
                }
            }
        }
        return found
    }

    /// For a person: what is stopped, by what, and the command that helps.
    /// - Parameter keeper: who keeps the rule; its own place for ours did not help, or is not there.
    func reason(_ situation: NeededTraffic.Situation, keeper: Keeper?) -> Reason {
        let shown = stopped.prefix(4).map(\.description)
        let list = shown + (stopped.count > shown.count ? ["\(stopped.count - shown.count) more"] : [])
        let what =
            list.count > 1 ? "\(list.dropLast().joined(separator: ", ")) and \(list.last ?? "")" : list.first ?? ""
        return Reason(
            .networkFailed, "the firewall on this node blocks \(what): \(culprit.description)",
            hint: help(situation, keeper))
    }

    private func help(_ situation: NeededTraffic.Situation, _ keeper: Keeper?) -> String {
        switch keeper {
        case .ufw: return "another ufw rule takes precedence: run `ufw status numbered`, then `ufw delete NUMBER`"
        case .firewalld:
            return "firewall-cmd --permanent --zone=trusted --add-source=\(situation.node.ranges.containers) "
                + "&& firewall-cmd --reload"
        case .docker:
            if let rule = culprit.rule, rule.hasPrefix("-A ") { return "\(iptables) -D \(rule.dropFirst(3))" }
        case nil: break
        }
        return commands.joined(separator: "; ")
    }

    private var iptables: String { culprit.chain.isOfIPv6 ? "ip6tables" : "iptables" }

    /// That open what is stopped, and no more.
    private var commands: [String] {
        let chain = culprit.chain
        let isIptables =
            culprit.rule?.hasPrefix("-A ")
            ?? (["INPUT", "FORWARD", "OUTPUT"].contains(chain.name) && chain.table.hasSuffix(" filter"))
        let links = "\(LinkName.prefix)\(isIptables ? "+" : "*")"
        func open(_ options: String, _ nftables: String) -> String {
            isIptables
                ? "\(iptables) -I \(chain.name) \(options) -j ACCEPT"
                : "nft insert rule \(chain.table) \(chain.name) \(nftables) accept"
        }
        var commands: [String] = []
        if stopped.contains(.names) {
            let server = AddressRanges.nameServer
            commands.append(open("-i \(links) -d \(server)", "iifname '\(links)' ip daddr \(server)"))
        }
        if !Set(stopped).isDisjoint(with: [.containers, .wayOut, .twins, .twinsWayOut]) {
            commands.append(open("-i \(links)", "iifname '\(links)'"))
        }
        if hook == .forward {
            commands.append(
                open(
                    "-o \(links) -m conntrack --ctstate DNAT,RELATED,ESTABLISHED",
                    "oifname '\(links)' ct state established,related"))
            if !isIptables { commands.append(open("", "oifname '\(links)' ct status dnat")) }
        }
        for case .web(let port) in stopped {
            commands.append(open("-p tcp --dport \(port)", "tcp dport \(port)"))
        }
        if stopped.contains(.publicDNS) {
            commands += ["tcp", "udp"].map { open("-p \($0) --dport 53", "\($0) dport 53") }
        }
        if stopped.contains(.decrypted) {
            commands.append(open("-i \(EncryptedLink.name)", "iifname '\(EncryptedLink.name)'"))
        }
        for case .node(let address) in stopped.prefix(8) {
            commands.append(open("-s \(address)", "ip saddr \(address)"))
        }
        return commands
    }
}
