// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Reads the ingress or egress rules of one NetworkPolicy. No rule allows more here; one that allows less gets a finding.
struct KubePolicyRules: Sendable {
    static let everyone: [PolicyCaller] = [.allNamespaces] + IPSubnet.everywhere.map { .clients($0) }
    /// A range of ports becomes one entry for each port.
    private static let rangeMax = 32
    private static let pairsMax: Int = 200_000
    private static let exceptionsMax = 32

    let object: KubeObject
    let isEgress: Bool
    let subjects: [KubePolicies.Subject]
    let namespaces: [String: [String: String]]
    let space: @Sendable (String?) -> String

    private func peers(_ rule: KubeNode) -> [KubeNode] { rule[isEgress ? "to" : "from"]?.items ?? [] }

    func allowsAll(_ rule: KubeNode) -> Bool { peers(rule).isEmpty && (rule["ports"]?.items ?? []).isEmpty }

    func allowsOwnNamespace(_ rule: KubeNode) -> Bool {
        (rule["ports"]?.items ?? []).isEmpty
            && peers(rule).contains {
                $0.entries.map(\.key) == ["podSelector"] && KubeSelector($0["podSelector"]).isEmpty
            }
    }

    /// Leaves out the rules for the cluster's DNS, which containers always reach.
    func withoutDNS(_ rules: [KubeNode], _ draft: inout KubeDraft) -> [KubeNode] {
        rules.filter { rule in
            let ports = rule["ports"]?.items ?? []
            guard isEgress, !ports.isEmpty, ports.allSatisfy({ $0["port"]?.integer == 53 && $0["endPort"] == nil }),
                peers(rule).allSatisfy({ $0["namespaceSelector"] != nil })
            else { return true }
            draft.note(rule, "the cluster's DNS is always allowed; other DNS servers need an ipBlock")
            return false
        }
    }

    /// The peers that a rule allows, each with its port.
    func goals(of rule: KubeNode, for subject: KubePolicies.Subject, _ draft: inout KubeDraft) -> [PolicyGoal] {
        let places = peers(rule).isEmpty ? Self.everyone : peers(rule).flatMap { self.places($0, &draft) }
        let entries = rule["ports"]?.items ?? []
        let portCount = entries.reduce(0) { $0 + ($1["endPort"] == nil ? 1 : Self.rangeMax) }
        draft.policyPairs += places.count * max(1, portCount)
        guard draft.policyPairs <= Self.pairsMax else {
            draft.refuse(
                rule,
                "the network policies have more than \(Self.pairsMax) pairs of peer and port; use fewer peers or ranges"
            )
            return []
        }
        let whole: Set<String> = Set(entries.filter(Self.hasAllPorts).map { $0["protocol"]?.text ?? "TCP" })
        if entries.isEmpty || whole.isSuperset(of: ["TCP", "UDP"]) { return places.map { PolicyGoal($0) } }
        return places.flatMap { place in entries.flatMap { goals(at: place, $0, for: subject, &draft) } }
    }

    private static func hasAllPorts(_ entry: KubeNode) -> Bool {
        entry["port"] == nil || entry["port"]?.integer == 1 && entry["endPort"]?.integer == 65535
    }

    private func names(_ place: PolicyCaller, _ subject: KubePolicies.Subject) -> Bool {
        switch place {
        case .app(let name, _): subject.namespace == object.namespace && subject.name == name
        case .namespace(let name): place == .allNamespaces || space(subject.namespace) == name
        case .clients: false
        }
    }

    private func goals(
        at place: PolicyCaller, _ entry: KubeNode, for subject: KubePolicies.Subject, _ draft: inout KubeDraft
    ) -> [PolicyGoal] {
        let transport: String = entry["protocol"]?.text ?? "TCP"
        guard let kind = PortProtocol(rawValue: transport.lowercased()) else {
            draft.warn(entry, "allows no traffic, because policies support only TCP and UDP")
            return []
        }
        let port: KubeNode? = entry["port"]
        let number: Int? = port?.integer ?? port?.text.flatMap { Int($0) }
        let (first, last): (Int, Int) = (number ?? 1, entry["endPort"]?.integer ?? number ?? 65535)
        guard first > 0, first <= last, last <= 65535 else {
            draft.refuse(entry, "ports must be from 1 to 65535, and endPort must not be less than port")
            return []
        }
        if number != nil, last - first < Self.rangeMax {
            return (first...last).map { PolicyGoal(place, port: HostPort(UInt16($0), protocol: kind)) }
        }
        // A name or a long range means the ports that the called pods declare.
        let name: String? = number == nil ? port?.text : nil
        let called = isEgress ? subjects.filter { $0.namespace == object.namespace && names(place, $0) } : [subject]
        let goals: [PolicyGoal] = called.flatMap { callee in
            (callee.app?.ports ?? []).filter {
                $0.kind == transport && (name == nil || $0.name == name) && (first...last).contains(Int($0.number))
            }.map {
                PolicyGoal(
                    isEgress ? .app(callee.name, service: nil) : place, port: HostPort($0.number, protocol: kind))
            }
        }
        if name == nil {
            let limit: String = "a policy lists at most \(Self.rangeMax) ports of a range"
            draft.warn(entry, "allows only the ports that containers in these files declare, because \(limit)")
        } else if goals.isEmpty {
            draft.say(
                .changed, port ?? entry, "allows no traffic, because no matching container in these files has this port"
            )
        }
        return goals
    }

    private func places(_ peer: KubeNode, _ draft: inout KubeDraft) -> [PolicyCaller] {
        if let block = peer["ipBlock"] { return ranges(block, &draft) }
        let (pods, spaces) = (KubeSelector(peer["podSelector"]), KubeSelector(peer["namespaceSelector"]))
        let isEmpty: Bool = peer["podSelector"] == nil && peer["namespaceSelector"] == nil
        if let fault = isEmpty ? "a peer needs a selector or an ipBlock" : pods.fault ?? spaces.fault {
            draft.refuse(peer, fault)
            return []
        }
        let own: String = space(object.namespace)
        let command =
            "hivemind network policy create NAME "
            + (isEgress ? "--egress --from APP --to" : "--to APP --from")
        var selected: [String] = [own]
        if let place = peer["namespaceSelector"] {
            if spaces.isEmpty, pods.isEmpty { return [.allNamespaces] }
            selected = spaces.isEmpty ? [own] : spaces.namespaces(among: namespaces).map { ObjectName.make($0) }
            if !spaces.isNamed {
                let allowed: String = selected.isEmpty ? "no traffic" : "only " + selected.joined(separator: ", ")
                draft.warn(
                    place,
                    "allows \(allowed), because only the labels of namespaces in these files are known; use "
                        + "\(command) namespace:NAME")
            }
        }
        guard !pods.isEmpty else { return selected.map { .namespace($0) } }
        if selected.contains(where: { $0 != own }) {
            draft.warn(
                peer,
                "allows no app of another namespace, because a policy cannot select single apps there; to allow "
                    + "all of them, use \(command) namespace:NAME")
        }
        guard selected.contains(own) else { return [] }
        let found = subjects.filter { $0.namespace == object.namespace && pods.selects($0.labels) }
        if found.isEmpty {
            draft.warn(peer, "allows no traffic, because no app in these files matches \(pods); use \(command) OTHER")
        }
        return found.map { .app($0.name, service: nil) }
    }

    private func ranges(_ block: KubeNode, _ draft: inout KubeDraft) -> [PolicyCaller] {
        let texts = block["except"]?.texts ?? [], holes = texts.compactMap { IPSubnet($0) }
        guard let range = IPSubnet(block["cidr"]?.text ?? ""), holes.count == texts.count,
            holes.count <= Self.exceptionsMax
        else {
            draft.refuse(
                block,
                "expected a cidr such as 192.0.2.0/24, and at most \(Self.exceptionsMax) ranges under "
                    + "`except`")
            return []
        }
        if !isEgress, range == IPSubnet("0.0.0.0/0"), holes.isEmpty { return [.allNamespaces, .clients(range)] }
        return Self.subtract(holes, from: range).map { .clients($0) }
    }

    /// The fewest ranges that cover `range` without the holes.
    static func subtract(_ holes: [IPSubnet], from range: IPSubnet) -> [IPSubnet] {
        if holes.contains(where: { $0.prefix <= range.prefix && $0.contains(range.network) }) { return [] }
        guard holes.contains(where: { range.contains($0.network) }) else { return [range] }
        let bit = range.prefix
        let upper: String =
            switch range.network {
            case .v4(let address): "\(IPv4Address(value: address.value | UInt32(1) << (31 - bit)))"
            case .v6(let address) where bit < 64: "\(IPv6Address(high: address.high | UInt64(1) << (63 - bit), low: 0))"
            case .v6(let address): "\(IPv6Address(high: address.high, low: address.low | UInt64(1) << (127 - bit)))"
            }
        return ["\(range.network)", upper].compactMap { IPSubnet("\($0)/\(bit + 1)") }.flatMap {
            subtract(holes, from: $0)
        }
    }
}
