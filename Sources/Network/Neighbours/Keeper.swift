// SPDX-License-Identifier: Apache-2.0
internal import Model

/// A program that keeps the host's rules and has a place for those of others.
enum Keeper: String, Sendable, CaseIterable {
    case docker = "Docker", ufw, firewalld

    /// What marks rules as ours, in each of them.
    static let mark = "hivemind"

    /// Whose the rules in a chain are; nil for those that somebody wrote by hand: they are left alone.
    init?(of key: PacketFilter.ChainKey, in filter: PacketFilter) {
        let table = key.table
        if table.hasSuffix(" firewalld") || filter.has("INPUT_ZONES", in: table) {
            self = .firewalld
        } else if filter.has("ufw-user-forward", in: table) || filter.has("ufw6-user-forward", in: table) {
            self = .ufw
        } else if filter.has("DOCKER", in: table),
            filter.chains[key]?.hook == .forward || key.name.hasPrefix("DOCKER")
        {
            self = .docker
        } else {
            return nil
        }
    }
}

/// Rules of ours in Docker's chain for rules of others. Pure.
enum DockerRules {
    /// Who writes rules there himself has the first word: ours come behind his.
    static func steps(_ filter: PacketFilter, in table: String, _ wanted: [String]) -> [[String]] {
        let chain = filter.has("DOCKER-USER", in: table) ? "DOCKER-USER" : "FORWARD"
        var steps: [[String]] = []
        for key in filter.chains.keys.sorted() where key.table == table {
            for rule in filter.rules(of: key.name, in: table) where rule.comment == Keeper.mark {
                if key.name == chain, wanted.contains(where: { rule.name == "-A \(chain) \($0)" }) { continue }
                steps.append(["-D", key.name] + IptablesText.words(of: rule.name).dropFirst(2))
            }
        }
        let rules = filter.rules(of: chain, in: table)
        // Docker ends its chain with a way back that nothing comes behind; FORWARD has Docker's own rules first.
        let index =
            chain == "FORWARD" ? 0 : rules.firstIndex { $0.verdict == .return && $0.conditions.isEmpty } ?? rules.count
        let stale = rules.prefix(index).count { rule in
            rule.comment == Keeper.mark && !wanted.contains { rule.name == "-A \(chain) \($0)" }
        }
        for rule in wanted.reversed() where !rules.contains(where: { $0.name == "-A \(chain) \(rule)" }) {
            steps.append(["-I", chain, "\(index - stale + 1)"] + IptablesText.words(of: rule))
        }
        return steps
    }

    /// As `iptables-save` prints them.
    /// - Parameter containers: their range, of either family.
    static func wanted(_ containers: IPSubnet) -> [String] {
        let mark = "-m comment --comment \(Keeper.mark) -j ACCEPT"
        return [
            "-s \(containers) -i \(LinkName.prefix)+ \(mark)",
            // Published ports are what was translated; others stay closed.
            "-d \(containers) -o \(LinkName.prefix)+ -m conntrack --ctstate RELATED,ESTABLISHED,DNAT \(mark)",
        ]
    }
}

/// Rules of ours among those ufw shows its owner. Pure.
enum UfwRules {
    /// - Parameter shown: output of `ufw show added`.
    /// - Returns: arguments for `ufw`, one call each.
    static func steps(shown: String, _ wanted: [String]) -> [[String]] {
        let ours = shown.split(separator: "\n").filter {
            $0.hasPrefix("ufw ") && $0.contains(" comment '\(Keeper.mark)")
        }.map { String($0.dropFirst("ufw ".count)) }
        let gone = ours.filter { !wanted.contains($0) }.map { rule in
            let words = IptablesText.words(of: rule)
            return words.first == "route" ? ["route", "delete"] + words.dropFirst() : ["delete"] + words
        }
        return gone + wanted.filter { !ours.contains($0) }.map { IptablesText.words(of: $0) }
    }

    /// As `ufw show added` prints them.
    /// - Parameter hasIPv6: it keeps rules for IPv6, too: else it refuses such.
    static func wanted(_ situation: NeededTraffic.Situation, hasIPv6: Bool = false) -> [String] {
        let (range, links) = (situation.node.ranges.containers, "\(LinkName.prefix)+")
        var rules = [
            "allow in on \(links) from \(range) to \(AddressRanges.nameServer) port 53 comment '\(Keeper.mark)'",
            "route allow in on \(links) from \(range) comment '\(Keeper.mark)'",
        ]
        if hasIPv6, let twins = situation.node.twins {
            rules.append("route allow in on \(links) from \(twins.space) comment '\(Keeper.mark)'")
        }
        // ufw cannot tell what was translated: our own table keeps the ports closed that nobody published.
        if !situation.published.isEmpty {
            rules.append("route allow out on \(links) to \(range) comment '\(Keeper.mark): published ports'")
        }
        rules += situation.web.map { "allow \($0)/tcp comment '\(Keeper.mark): web routes'" }
        rules += situation.dns.map { "allow \($0) comment '\(Keeper.mark): cluster domain'" }
        // By IPv4 nothing else of the node can have them.
        rules += situation.relayed.map { "allow \($0) comment '\(Keeper.mark): published ports'" }
        guard let end = situation.node.overlay else { return rules }
        if end.encryption != nil {
            let own = situation.node.subnet.network
            rules.append(
                "allow in on \(links) from \(range) to \(own) port \(end.port) proto udp comment '\(Keeper.mark)'")
        }
        let ports = NeededTraffic.nodePorts.map { "\($0)" }.joined(separator: ",")
        for address in situation.others {
            rules.append("allow from \(address) to any port \(ports) proto tcp comment '\(Keeper.mark)'")
            rules += end.underlayPorts.map {
                "allow from \(address) to any port \($0) proto udp comment '\(Keeper.mark)'"
            }
        }
        return rules
    }
}

/// Policies of ours for firewalld (0.9 and newer): what comes to the node, and what goes through it. Pure.
enum FirewalldRules {
    struct Rule: Hashable, Sendable {
        var source: String
        var destination: IPv4Address?
        var port: HostPort?

        /// As `--list-rich-rules` prints it.
        var text: String {
            let to = destination.map { "destination address=\"\($0)\" " } ?? ""
            let at = port.map { "port port=\"\($0.number)\" protocol=\"\($0.protocol.rawValue)\" " } ?? ""
            return "rule family=\"\(family)\" source address=\"\(source)\" \(to)\(at)accept"
        }

        private var family: String { source.contains(":") ? "ipv6" : "ipv4" }

        fileprivate var xml: String {
            let to = destination.map { "<destination address=\"\($0)\"/>" } ?? ""
            let at = port.map { "<port port=\"\($0.number)\" protocol=\"\($0.protocol.rawValue)\"/>" } ?? ""
            return "<rule family=\"\(family)\"><source address=\"\(source)\"/>\(to)\(at)<accept/></rule>"
        }
    }

    struct Policy: Hashable, Sendable {
        var name: String
        /// A zone, or HOST for the node itself.
        var egress: String
        var rules: [Rule]

        /// A file as firewalld keeps them (firewalld.policy(5)).
        var xml: String {
            """
            <?xml version="1.0" encoding="utf-8"?>
            <policy target="CONTINUE">
            <ingress-zone name="ANY"/>
            <egress-zone name="\(egress)"/>
            \(rules.map(\.xml).joined(separator: "\n"))
            </policy>

            """
        }
    }

    static let names = ["\(Keeper.mark)-node", "\(Keeper.mark)-out"]
    /// All our links, as firewalld writes it.
    static let links = "\(LinkName.prefix)+"

    /// From version 2 on, which has this chain, no policy holds between two links that are both in no zone. Ours are then put into the
    /// default zone, whose rules held for them anyway.
    static func needsZone(_ filter: PacketFilter) -> Bool {
        filter.chains.keys.contains { $0.name.hasSuffix("FORWARD_POLICIES") }
    }

    /// Ports published by IPv4 need none: firewalld lets through what was translated.
    static func wanted(_ situation: NeededTraffic.Situation) -> [Policy] {
        let range = situation.node.ranges.containers
        var node = [PortProtocol.tcp, .udp].map {
            Rule(source: "\(range)", destination: AddressRanges.nameServer, port: HostPort(53, protocol: $0))
        }
        node += situation.web.map { Rule(source: "0.0.0.0/0", port: HostPort($0, protocol: .tcp)) }
        node += situation.dns.map { Rule(source: "0.0.0.0/0", port: $0) }
        node += situation.relayed.map { Rule(source: "::/0", port: $0) }
        if let end = situation.node.overlay {
            if end.encryption != nil {
                let port = HostPort(end.port, protocol: .udp)
                node.append(Rule(source: "\(range)", destination: situation.node.subnet.network, port: port))
            }
            for address in situation.others {
                let ports = NeededTraffic.nodePorts.map { HostPort($0, protocol: .tcp) }
                node += (ports + end.underlayPorts.map { HostPort($0, protocol: .udp) }).map {
                    Rule(source: "\(address)", port: $0)
                }
            }
        }
        return [
            Policy(name: names[0], egress: "HOST", rules: node),
            Policy(
                name: names[1], egress: "ANY",
                rules: [Rule(source: "\(range)")]
                    + (situation.node.twins.map { [Rule(source: "\($0.space)")] } ?? [])),
        ]
    }

    /// Whether a reload would change nothing but what was made permanent just now.
    ///
    /// Both are outputs of `--list-all-zones`: which zone a link is in is kept, and is not a setting.
    static func isSame(_ now: String, _ permanent: String) -> Bool {
        func settings(_ text: String) -> [Substring] {
            text.split(separator: "\n").map { $0.hasPrefix(" ") || $0.hasPrefix("\t") ? $0 : $0.prefix { $0 != " " } }
                .filter { !$0.hasPrefix("  interfaces:") }
        }
        return settings(now) == settings(permanent)
    }
}
