// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// Reads rules as libnftables writes them (libnftables-json(5)). Pure.
enum NftablesJSON {
    /// - Returns: the chains of tables that packets of IPv4 or IPv6 meet.
    static func parse(_ text: String) throws(NetworkError) -> [PacketFilter.ChainKey: PacketFilter.Chain] {
        guard let document = JSONValue(parsing: text) else {
            throw NetworkError(.invalid, "cannot parse the nftables ruleset")
        }
        var chains: [PacketFilter.ChainKey: PacketFilter.Chain] = [:]
        for item in document["nftables"]?.array ?? [] {
            guard let (kind, value) = item.only, kind == "chain" || kind == "rule", let family = value["family"]?.text,
                ["ip", "ip6", "inet"].contains(family), let name = value["table"]?.text
            else { continue }
            let chain = value[kind == "chain" ? "name" : "chain"]?.text ?? ""
            let key = PacketFilter.ChainKey(table: "\(family) \(name)", name: chain)
            if kind == "chain" {
                let hook = value["type"]?.text == "filter" ? value["hook"]?.text : nil
                chains[key] = PacketFilter.Chain(
                    hook: hook.flatMap { PacketFilter.Hook(rawValue: $0) }, drops: value["policy"]?.text == "drop")
            } else {
                let name = "handle \(value["handle"]?.integer ?? 0)"
                chains[key]?.rules += rules(value["expr"]?.array ?? [], name: name, value["comment"]?.text)
            }
        }
        return chains
    }

    /// Several for one with a verdict map.
    private static func rules(_ parts: [JSONValue], name: String, _ comment: String?) -> [PacketFilter.Rule] {
        var conditions: [PacketFilter.Condition] = []
        for part in parts {
            guard let (kind, value) = part.only else { continue }
            if let verdict = verdict(kind, value) {
                return [PacketFilter.Rule(conditions: conditions, verdict: verdict, name: name, comment: comment)]
            }
            switch kind {
            case "match": conditions += self.conditions(value)
            case "xt": conditions.append(PacketFilter.Condition(test: .unknown))
            case "vmap":
                return (value["data"]?["set"]?.array ?? []).compactMap { entry in
                    guard let pair = entry.array, pair.count == 2, let (kind, value2) = pair[1].only,
                        let verdict = verdict(kind, value2), let key = value["key"]
                    else { return nil }
                    return PacketFilter.Rule(
                        conditions: conditions + tests(key, pair[0]).map { PacketFilter.Condition(test: $0) },
                        verdict: verdict, name: name, comment: comment)
                }
            default: break
            }
        }
        return [PacketFilter.Rule(conditions: conditions, verdict: .next, name: name, comment: comment)]
    }

    private static func verdict(_ kind: String, _ value: JSONValue) -> PacketFilter.Verdict? {
        switch kind {
        case "accept": .accept
        case "drop", "reject": .drop
        case "return": .return
        case "jump": .jump(value["target"]?.text ?? "")
        case "goto": .goto(value["target"]?.text ?? "")
        default: nil
        }
    }

    private static func conditions(_ match: JSONValue) -> [PacketFilter.Condition] {
        let operation = match["op"]?.text ?? ""
        guard ["==", "!=", "in"].contains(operation), let left = match["left"], let right = match["right"] else {
            return [PacketFilter.Condition(test: .unknown)]
        }
        let tests = tests(left, right)
        guard operation == "!=" else { return tests.map { PacketFilter.Condition(test: $0) } }
        // What the header must be besides (`tcp dport` is of TCP) is not what is negated.
        return tests.enumerated().map { PacketFilter.Condition(test: $1, isNegated: $0 == 0) }
    }

    /// The first is about the value, others about what it takes to have one.
    private static func tests(_ left: JSONValue, _ right: JSONValue) -> [PacketFilter.Test] {
        let values = members(right)
        func words() -> [String]? {
            let words = values.compactMap(\.text)
            return words.count == values.count && !words.contains { $0.hasPrefix("@") } ? words : nil
        }
        if let key = left["meta"]?["key"]?.text {
            guard let words = words() else { return [.unknown] }
            switch key {
            case "iifname", "iif": return [.input(words)]
            case "oifname", "oif": return [.output(words)]
            case "l4proto": return [.transport(words.compactMap { PortProtocol(rawValue: $0) })]
            case "nfproto": return [Set(words).count == 1 ? .isIPv6(words == ["ipv6"]) : .always]
            default: return [.unknown]
            }
        }
        if let field = left["payload"]?["field"]?.text, let header = left["payload"]?["protocol"]?.text {
            let family = PacketFilter.Test.isIPv6(header == "ip6")
            switch (header, field) {
            case ("ip", "saddr"), ("ip6", "saddr"): return [subnets(values).map { .source($0) } ?? .unknown, family]
            case ("ip", "daddr"), ("ip6", "daddr"):
                return [subnets(values).map { .destination($0) } ?? .unknown, family]
            case ("ip", "protocol"), ("ip6", "nexthdr"):
                return [words().map { .transport($0.compactMap { PortProtocol(rawValue: $0) }) } ?? .unknown, family]
            case ("tcp", "dport"), ("udp", "dport"), ("th", "dport"):
                let ranges = values.compactMap(range)
                let test = ranges.count == values.count ? PacketFilter.Test.port(ranges) : .unknown
                return [test] + (PortProtocol(rawValue: header).map { [.transport([$0])] } ?? [])
            case ("tcp", _), ("udp", _):
                return [.unknown] + (PortProtocol(rawValue: header).map { [.transport([$0])] } ?? [])
            // Packets of these are not looked at.
            case ("ip", _), ("ip6", _): return [.unknown, family]
            case ("icmp", _), ("icmpv6", _): return [.unknown, .transport([])]
            default: return [.unknown]
            }
        }
        if let key = left["ct"]?["key"]?.text, key == "state" || key == "status" {
            return [words().map { .state($0) } ?? .unknown]
        }
        if left["fib"]?["result"]?.text == "type", left["fib"]?["flags"]?.array?.contains(.text("daddr")) == true {
            return [words() == ["local"] ? .isForThisNode : .unknown]
        }
        return [.unknown]
    }

    private static func members(_ right: JSONValue) -> [JSONValue] {
        right["set"].map { $0.array ?? [$0] } ?? right.array ?? [right]
    }

    private static func subnets(_ values: [JSONValue]) -> [IPSubnet]? {
        let found = values.compactMap { value -> IPSubnet? in
            if let text = value.text { return IPSubnet(text) }
            guard let address = value["prefix"]?["addr"]?.text, let length = value["prefix"]?["len"]?.integer else {
                return nil
            }
            return IPSubnet("\(address)/\(length)")
        }
        return found.count == values.count ? found : nil
    }

    private static func range(_ value: JSONValue) -> ClosedRange<UInt16>? {
        if let number = value.integer.flatMap({ UInt16(exactly: $0) }) { return number...number }
        guard let ends = value["range"]?.array?.compactMap({ $0.integer.flatMap { UInt16(exactly: $0) } }),
            ends.count == 2, ends[0] <= ends[1]
        else { return nil }
        return ends[0]...ends[1]
    }
}

extension JSONValue {
    /// The member of an object that has exactly one, which is how libnftables tags the kind of an item.
    fileprivate var only: (name: String, value: JSONValue)? {
        guard case .object(let members) = self, members.count == 1 else { return nil }
        return members.first.map { ($0.key, $0.value) }
    }
}
