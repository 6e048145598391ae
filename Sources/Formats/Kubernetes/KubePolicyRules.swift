// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Reads the ingress or egress rules of one NetworkPolicy. Every rule that allows more or less here gets a finding.
struct KubePolicyRules: Sendable {
    static let everyone: [PolicyCaller] = [.allNamespaces] + IPSubnet.everywhere.map { .clients($0) }
    /// A range of ports becomes one entry for each port.
    private static let rangeMax = 32
    private static let pairsMax: Int = 200_000
    private static let exceptionsMax = 32

    let object: KubeObject
    let isEgress: Bool
    let subjects: [KubePolicies.Subject]
    let space: @Sendable (String?) -> String

    private func peers(_ rule: KubeNode) -> [KubeNode] { rule[isEgress ? "to" : "from"]?.items ?? [] }

    func allowsAll(_ rule: KubeNode) -> Bool { peers(rule).isEmpty && (rule["ports"]?.items ?? []).isEmpty }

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
            draft.say(
                .refused, rule,
                "the network policies have more than \(Self.pairsMax) pairs of peer and port; use fewer peers or ranges"
            )
            return []
        }
        return places.flatMap { place -> [PolicyGoal] in
            guard !entries.isEmpty else { return [PolicyGoal(place)] }
            // Named ports are those of the pod that is called.
            let called = isEgress ? subjects.filter { names(place, $0) } : [subject]
            return entries.flatMap { ports($0, of: called.compactMap(\.app), &draft) }.map {
                PolicyGoal(place, port: $0)
            }
        }
    }

    private func names(_ place: PolicyCaller, _ subject: KubePolicies.Subject) -> Bool {
        switch place {
        case .app(let name, _): subject.namespace == object.namespace && subject.name == name
        case .namespace(let name): place == .allNamespaces || space(subject.namespace) == name
        case .clients: false
        }
    }

    /// Nil stands for all ports.
    private func ports(_ entry: KubeNode, of apps: [KubeApp], _ draft: inout KubeDraft) -> [HostPort?] {
        guard let kind = PortProtocol(rawValue: (entry["protocol"]?.text ?? "TCP").lowercased()) else {
            draft.warn(entry, "allows no traffic, because policies support only TCP and UDP")
            return []
        }
        guard let port = entry["port"] else {
            draft.say(.changed, entry, "allows all TCP and UDP ports")
            return [nil]
        }
        guard let first = port.integer ?? port.text.flatMap({ Int($0) }) else {
            let numbers = apps.flatMap(\.ports).filter { $0.name == port.text }.map(\.number)
            if numbers.isEmpty {
                draft.say(
                    .changed, port, "allows no traffic, because no matching container in these files has this port")
            }
            return numbers.map { HostPort($0, protocol: kind) }
        }
        let last = entry["endPort"]?.integer ?? first
        guard first > 0, first <= last, last <= 65535 else {
            draft.say(.refused, entry, "ports must be from 1 to 65535, and endPort must not be less than port")
            return []
        }
        guard last - first < Self.rangeMax else {
            draft.say(.changed, entry, "allows all ports, because a range can have at most \(Self.rangeMax) ports")
            return [nil]
        }
        return (first...last).map { HostPort(UInt16($0), protocol: kind) }
    }

    private func places(_ peer: KubeNode, _ draft: inout KubeDraft) -> [PolicyCaller] {
        if let block = peer["ipBlock"] { return ranges(block, &draft) }
        let own = space(object.namespace), pods = KubeSelector(peer["podSelector"])
        let command =
            "hivemind network policy create NAME "
            + (isEgress ? "--egress --from APP --to" : "--to APP --from")
        var namespaces = [own]
        if let place = peer["namespaceSelector"] {
            let selector = KubeSelector(place)
            if selector.isEmpty, pods.isEmpty { return [.allNamespaces] }
            guard
                let names = selector.isEmpty ? Set(subjects.map { space($0.namespace) }).sorted() : selector.namespaces
            else {
                draft.warn(
                    place,
                    "allows no traffic, because Hivemind namespaces have no labels; use \(command) "
                        + "namespace:NAME")
                return []
            }
            namespaces = names.map { ObjectName.make($0) }
        }
        guard !pods.isEmpty else { return namespaces.map { .namespace($0) } }
        let found = subjects.filter { namespaces.contains(space($0.namespace)) && pods.selects($0.labels) }
        var places: [PolicyCaller] = found.filter { $0.namespace == object.namespace }.map {
            .app($0.name, service: nil)
        }
        let isAnywhere = peer["namespaceSelector"].map { KubeSelector($0).isEmpty } ?? false
        for name in namespaces where name != own && (!isAnywhere || found.contains { space($0.namespace) == name }) {
            draft.say(
                .changed, peer,
                "allows every app in namespace `\(name)`, because individual apps in other namespaces cannot be "
                    + "selected")
            places.append(.namespace(name))
        }
        if places.isEmpty {
            draft.warn(peer, "allows no traffic, because no app in these files matches \(pods); use \(command) OTHER")
        }
        return places
    }

    private func ranges(_ block: KubeNode, _ draft: inout KubeDraft) -> [PolicyCaller] {
        let texts = block["except"]?.texts ?? [], holes = texts.compactMap { IPSubnet($0) }
        guard let range = IPSubnet(block["cidr"]?.text ?? ""), holes.count == texts.count,
            holes.count <= Self.exceptionsMax
        else {
            draft.say(
                .refused, block,
                "expected a cidr such as 192.0.2.0/24, and at most \(Self.exceptionsMax) ranges under "
                    + "`except`")
            return []
        }
        if !isEgress, range.prefix == 0, holes.isEmpty { return [.allNamespaces, .clients(range)] }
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
