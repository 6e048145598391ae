// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What the rules of other programs do to a packet. Pure.
///
/// Holds TCP and UDP only. A condition that is not understood is neither met nor unmet: a drop behind one is not
/// believed, and an accept behind one makes later drops doubtful. So what is reported is certain.
struct PacketFilter: Equatable, Sendable {
    enum Hook: String, Sendable { case input, forward, output }

    /// The first packet of a connection.
    struct Packet: Hashable, Sendable {
        var input = ""
        var output = ""
        var source: IPAddress
        var destination: IPAddress
        var transport = PortProtocol.tcp
        var port: UInt16
        /// Its destination was translated: it came for a published port or a VIP.
        var isTranslated = false

        fileprivate var isIPv6: Bool { source.v6 != nil }
    }

    enum Test: Hashable, Sendable {
        /// May end with `*`.
        case input([String]), output([String])
        case source([IPSubnet]), destination([IPSubnet])
        case isIPv6(Bool)
        case transport([PortProtocol])
        case port([ClosedRange<UInt16>])
        /// Words of connection tracking: new, established, related, invalid, dnat…
        case state([String])
        case isForThisNode
        case always, unknown
    }

    struct Condition: Hashable, Sendable {
        var test: Test
        var isNegated = false

        /// Nil when it cannot be told.
        func isMet(_ packet: Packet, at hook: Hook) -> Bool? {
            let met: Bool
            switch test {
            case .input(let names): met = names.contains { Self.fits(packet.input, $0) }
            case .output(let names): met = names.contains { Self.fits(packet.output, $0) }
            case .source(let ranges): met = ranges.contains { $0.contains(packet.source) }
            case .destination(let ranges): met = ranges.contains { $0.contains(packet.destination) }
            case .isIPv6(let wanted): met = packet.isIPv6 == wanted
            case .transport(let list): met = list.contains(packet.transport)
            case .port(let ranges): met = ranges.contains { $0.contains(packet.port) }
            case .state(let words):
                met = words.contains { $0 == "new" || packet.isTranslated && $0 == "dnat" }
            case .isForThisNode: met = hook == .input
            case .always: met = true
            case .unknown: return nil
            }
            return met != isNegated
        }

        private static func fits(_ name: String, _ pattern: String) -> Bool {
            pattern.hasSuffix("*") ? name.hasPrefix(pattern.dropLast()) : name == pattern
        }
    }

    enum Verdict: Hashable, Sendable { case accept, drop, jump(String), goto(String), `return`, next }

    struct Rule: Hashable, Sendable {
        var conditions: [Condition] = []
        var verdict: Verdict
        /// How its owner finds it: its text for iptables, its handle for nftables.
        var name: String
        var comment: String?
    }

    struct Chain: Equatable, Sendable {
        var hook: Hook?
        var drops = false
        var rules: [Rule] = []
    }

    struct ChainKey: Hashable, Comparable, Sendable {
        /// With its family: `ip filter`.
        var table: String
        var name: String

        /// Packets of IPv6 meet it, and no others.
        var isOfIPv6: Bool { table.hasPrefix("ip6 ") }

        fileprivate func meets(_ packet: Packet) -> Bool {
            packet.isIPv6 ? isOfIPv6 || table.hasPrefix("inet ") : !isOfIPv6
        }

        static func < (left: Self, right: Self) -> Bool { (left.table, left.name) < (right.table, right.name) }
    }

    /// What ends a packet's way.
    struct Culprit: Hashable, Sendable {
        var chain: ChainKey
        /// Nil when no rule did and the chain's policy is to drop.
        var rule: String?

        var description: String {
            let chain = "chain `\(chain.name)` of table `\(chain.table)`"
            return rule.map { "the rule `\($0)` in \(chain)" } ?? "the policy of \(chain)"
        }
    }

    var chains: [ChainKey: Chain] = [:]

    func has(_ chain: String, in table: String) -> Bool { chains[ChainKey(table: table, name: chain)] != nil }
    func rules(of chain: String, in table: String) -> [Rule] {
        chains[ChainKey(table: table, name: chain)]?.rules ?? []
    }

    /// Every table has its own say: one drop is final, whatever the others accept.
    /// - Returns: one for each chain of the hook that drops the packet for certain.
    func culprits(_ packet: Packet, at hook: Hook) -> [Culprit] {
        chains.filter { $0.value.hook == hook && $0.key.meets(packet) }.keys.sorted().compactMap { key in
            var walk = Walk(filter: self, packet: packet, hook: hook)
            return switch walk.outcome(key, depth: 0) {
            case .drop(let culprit) where !walk.isDoubtful: culprit
            case .drop, .accept: nil
            case .end: chains[key]?.drops == true && !walk.isDoubtful ? Culprit(chain: key) : nil
            }
        }
    }

    private struct Walk {
        enum Outcome { case accept, drop(Culprit), end }

        let filter: PacketFilter
        let packet: Packet
        let hook: Hook
        /// Something before the end may have accepted it.
        var isDoubtful = false
        /// Rules looked at: chains may call one another in more ways than there is time for.
        var steps = 0

        mutating func outcome(_ key: ChainKey, depth: Int) -> Outcome {
            // The kernel's own limit of calls is 16.
            guard depth < 17, let chain = filter.chains[key] else { return .end }
            for rule in chain.rules {
                steps += 1
                guard steps < 100_000 else {
                    isDoubtful = true
                    return .accept
                }
                let met = rule.conditions.map { $0.isMet(packet, at: hook) }
                if met.contains(false) { continue }
                let isCertain = !met.contains(nil)
                switch rule.verdict {
                case .next: continue
                case .accept:
                    if isCertain { return .accept }
                    isDoubtful = true
                case .drop: if isCertain { return .drop(Culprit(chain: key, rule: rule.name)) }
                case .return: if isCertain { return .end }
                case .jump(let name), .goto(let name):
                    let before = isDoubtful
                    let found = outcome(ChainKey(table: key.table, name: name), depth: depth + 1)
                    guard isCertain else {
                        if case .accept = found { isDoubtful = true } else { isDoubtful = before || isDoubtful }
                        continue
                    }
                    if case .end = found {
                        if case .goto = rule.verdict { return .end }
                        continue
                    }
                    return found
                }
            }
            return .end
        }
    }
}
