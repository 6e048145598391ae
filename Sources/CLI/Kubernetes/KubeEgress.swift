// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// What NetworkPolicies say of the calls of apps, as ours, where these say the same.
///
/// Those for one app add up, here as there. So where one cannot be said, none is made for that app: the others would cut it off from
/// whom it may call.
struct KubeEgress: Sendable {
    private enum Meaning {
        case goals([PolicyGoal])
        /// It keeps it from nobody.
        case open
        case unsaid
    }

    /// What one of them says of one app.
    private struct Statement {
        var object: KubeObject
        var meaning: Meaning
        /// It says nothing of others.
        var isAlone: Bool
    }

    private(set) var list: [KubePlan.Limit] = []
    /// Namespaces whose apps call nobody unless a policy says so.
    private(set) var closed: [String?] = []
    private let guards: KubePolicies

    /// - Parameter guards: made of the same objects.
    init(_ objects: [KubeObject], _ apps: [KubeApp], _ guards: KubePolicies, _ draft: inout KubeDraft) {
        self.guards = guards
        var statements: [ObjectKey: [Statement]] = [:]
        for object in objects {
            guard let spec = object.node["spec"] else { continue }
            let rules = spec["egress"]?.items ?? []
            guard !rules.isEmpty || spec["policyTypes"]?.texts.contains("Egress") == true else { continue }
            let meaning = meaning(of: rules, object, &draft)
            let selector = KubeSelector(spec["podSelector"])
            // Names are found in any case, so that a policy for them alone says no more than one for nothing.
            if selector.isEmpty, case .goals(let goals) = meaning, goals.isEmpty {
                if !closed.contains(object.namespace) { closed.append(object.namespace) }
                continue
            }
            let limited = apps.filter { $0.namespace == object.namespace && selector.selects($0.labels) }
            for app in limited {
                let key = ObjectKey(namespace: app.namespace ?? "", name: app.name)
                let statement = Statement(object: object, meaning: meaning, isAlone: limited.count == 1)
                statements[key, default: []].append(statement)
            }
        }
        for app in apps {
            let key = ObjectKey(namespace: app.namespace ?? "", name: app.name)
            if let all = statements[key] { decide(all, app, &draft) }
        }
    }

    private mutating func decide(_ all: [Statement], _ app: KubeApp, _ draft: inout KubeDraft) {
        let isFree = all.contains { if case .goals = $0.meaning { false } else { true } }
        guard !isFree else {
            guard let place = all.first?.object.node, closed.contains(app.namespace) else { return }
            return draft.say(
                .changed, place["spec"] ?? place,
                "`\(app.name)` calls nobody until you say whom it may: "
                    + "hivemind security network-policy create NAME --egress --from \(app.name) --to GOAL")
        }
        for statement in all {
            guard case .goals(let goals) = statement.meaning else { continue }
            let taken = Set(
                guards.list.filter { $0.namespace == app.namespace }.map(\.name)
                    + list.filter { $0.namespace == app.namespace }.map(\.name))
            let name = statement.isAlone ? statement.object.name : "\(statement.object.name)-\(app.name)"
            let tail = name.hasSuffix("egress") ? "" : "-egress"
            // Who may call nobody calls itself all the same.
            let spec = EgressPolicySpec(
                from: PolicyTarget(app: app.name),
                to: goals.isEmpty ? [PolicyGoal(.app(app.name, service: nil))] : goals)
            list.append(
                KubePlan.Limit(
                    namespace: app.namespace, name: ObjectName.make(name + tail, besides: taken), spec: spec))
        }
    }

    // MARK: - Rules

    private func meaning(of rules: [KubeNode], _ object: KubeObject, _ draft: inout KubeDraft) -> Meaning {
        var goals: [PolicyGoal] = []
        do throws(KubePolicies.Fault) {
            for rule in rules {
                guard let more = try self.goals(rule, object) else { return .open }
                goals += more
            }
        } catch {
            draft.say(.changed, error.node, "\(error.message); nothing is made of what it says of calls")
            return .unsaid
        }
        guard Set(goals).count <= EgressPolicySpec.goalsMax else {
            draft.say(
                .changed, object.node["spec"]?["egress"] ?? object.node,
                "it names more than \(EgressPolicySpec.goalsMax) that may be called: name their namespace")
            return .unsaid
        }
        return .goals(goals)
    }

    /// - Returns: nil for everybody.
    private func goals(_ rule: KubeNode, _ object: KubeObject) throws(KubePolicies.Fault) -> [PolicyGoal]? {
        let ports = try ports(rule), peers = rule["to"]?.items ?? []
        if !ports.isEmpty, ports.allSatisfy({ $0.number == 53 }) { return [] }
        guard !peers.isEmpty else {
            if ports.isEmpty { return nil }
            throw KubePolicies.Fault(
                node: rule["ports"] ?? rule, message: "who may be called at one port has to be named")
        }
        var places: [PolicyCaller] = []
        for peer in peers {
            let block = peer["ipBlock"]
            if let range = IPSubnet(block?["cidr"]?.text ?? ""), block?["except"] == nil {
                places.append(.clients(range))
            } else if let named = try guards.callers(peer, object) {
                places += named
            } else {
                throw KubePolicies.Fault(node: peer, message: "namespaces that may be called have to be named")
            }
        }
        return places.flatMap { place in
            ports.isEmpty ? [PolicyGoal(place)] : ports.map { PolicyGoal(place, port: $0) }
        }
    }

    /// None for all.
    private func ports(_ rule: KubeNode) throws(KubePolicies.Fault) -> [HostPort] {
        var ports: [HostPort] = []
        for port in rule["ports"]?.items ?? [] {
            if let end = port["endPort"] { throw KubePolicies.Fault(node: end, message: "name each port by itself") }
            guard let kind = PortProtocol(rawValue: (port["protocol"]?.text ?? "TCP").lowercased()) else {
                throw KubePolicies.Fault(node: port["protocol"] ?? port, message: "there are TCP and UDP here")
            }
            guard let number = port["port"]?.integer.flatMap({ UInt16(exactly: $0) }), number > 0 else {
                throw KubePolicies.Fault(node: port["port"] ?? port, message: "name the port by its number")
            }
            ports.append(HostPort(number, protocol: kind))
        }
        return ports
    }
}
