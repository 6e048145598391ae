// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// What NetworkPolicies say of who may call apps, as ours, where these say the same. `KubeEgress` has the rest.
///
/// Those for one app add up, here as there. So where one cannot be said, none is made for that app: the others would keep out whom
/// it lets in.
struct KubePolicies: Sendable {
    /// An app or job, as callers are chosen.
    struct Caller: Sendable {
        var namespace: String?
        var name: String
        var labels: [String: String]
    }

    struct Fault: Error {
        var node: KubeNode
        var message: String
    }

    private enum Meaning {
        case policies([NetworkPolicySpec])
        /// It keeps nobody out.
        case open
        case unsaid(Fault)
    }

    /// What one of them says of one app.
    private struct Statement {
        var object: KubeObject
        var app: String
        var meaning: Meaning
        /// It says nothing of others.
        var isAlone: Bool

        var isUnsaid: Bool { if case .unsaid = meaning { true } else { false } }
        var isOpen: Bool { if case .open = meaning { true } else { false } }
    }

    private(set) var list: [KubePlan.Policy] = []
    /// Namespaces in which nobody is called unless a policy says so.
    private(set) var closed: [String?] = []
    private let known: [Caller]
    private let space: @Sendable (String?) -> String

    init(
        _ objects: [KubeObject], _ apps: [KubeApp], _ callers: [Caller], space: @escaping @Sendable (String?) -> String,
        _ draft: inout KubeDraft
    ) {
        known = callers
        self.space = space
        var statements: [Statement] = []
        for object in objects { statements += read(object, apps, &draft) }
        for statement in statements { decide(statement, statements, &draft) }
    }

    private mutating func read(_ object: KubeObject, _ apps: [KubeApp], _ draft: inout KubeDraft) -> [Statement] {
        guard let spec = object.node["spec"] else {
            draft.say(.refused, object.node, "it has no spec")
            return []
        }
        let types = spec["policyTypes"]?.texts ?? []
        guard types.isEmpty || types.contains("Ingress") else { return [] }
        let selector = KubeSelector(spec["podSelector"]), rules = spec["ingress"]?.items ?? []
        if selector.isEmpty, rules.isEmpty {
            if !closed.contains(object.namespace) { closed.append(object.namespace) }
            return []
        }
        let guarded = apps.filter { $0.namespace == object.namespace && selector.selects($0.labels) }
        if guarded.isEmpty {
            draft.say(
                .changed, spec,
                "it is not made: there is no app in these files\(selector.isEmpty ? "" : " with \(selector)"); "
                    + Self.command(object, "APP"))
        } else if selector.isEmpty {
            draft.say(.changed, spec["podSelector"] ?? spec, "it is for the apps in these files, not for later ones")
        }
        return guarded.map { app in
            let meaning: Meaning
            do throws(Fault) { meaning = try policies(rules, object, app).map { Meaning.policies($0) } ?? .open } catch
            {
                meaning = .unsaid(error)
            }
            return Statement(object: object, app: app.name, meaning: meaning, isAlone: guarded.count == 1)
        }
    }

    private static func command(_ object: KubeObject, _ app: String) -> String {
        "hivemind security network-policy create \(ObjectName.make(object.name)) --to \(app) --from CALLER"
    }

    private mutating func decide(_ statement: Statement, _ all: [Statement], _ draft: inout KubeDraft) {
        let object = statement.object, app = statement.app
        let isClosed = closed.contains(object.namespace)
        let place = object.node["spec"] ?? object.node
        let same = all.filter { $0.app == app && $0.object.namespace == object.namespace }
        func leaveOut() {
            draft.say(
                .changed, place,
                "it is not made for `\(app)`, which \(isClosed ? "nobody" : "everybody") may call until you say who: "
                    + Self.command(object, app))
        }
        switch statement.meaning {
        case .unsaid(let fault):
            draft.say(.changed, fault.node, fault.message)
            leaveOut()
        case .open: if isClosed { leaveOut() }
        case .policies(let specs):
            if !isClosed {
                if same.contains(where: \.isUnsaid) { return leaveOut() }
                if same.contains(where: \.isOpen) {
                    return draft.say(.honoured, place, "another policy lets everybody call `\(app)`")
                }
            }
            for spec in specs {
                let taken = Set(list.filter { $0.namespace == object.namespace }.map(\.name))
                let port = spec.to.port.map { "-\($0.number)" } ?? ""
                let name = specs.count == 1 && statement.isAlone ? object.name : "\(object.name)-\(app)\(port)"
                list.append(
                    KubePlan.Policy(
                        namespace: object.namespace, name: ObjectName.make(name, besides: taken), spec: spec))
            }
        }
    }

    // MARK: - Rules

    /// - Returns: one for each port that is named; nil when everybody may call.
    private func policies(
        _ rules: [KubeNode], _ object: KubeObject, _ app: KubeApp
    ) throws(Fault) -> [NetworkPolicySpec]? {
        if let service = app.services.first(where: { $0.options?.network != nil }) {
            throw Fault(
                node: object.node["spec"]?["podSelector"] ?? object.node,
                message: "`\(service.name)` has the network of its node: guard its ports with the firewall there")
        }
        // Its own services hear each other in any case.
        guard !rules.isEmpty else {
            return [NetworkPolicySpec(to: PolicyTarget(app: app.name), from: [.app(app.name, service: nil)])]
        }
        var found: [HostPort?: [PolicyCaller]] = [:]
        for rule in rules {
            let peers = rule["from"]?.items ?? []
            var from: [PolicyCaller] = [], isOpen = peers.isEmpty
            for peer in peers {
                if let named = try callers(peer, object) { from += named } else { isOpen = true }
            }
            let ports = try ports(rule, app)
            if isOpen {
                if ports == [nil] { return nil }
                throw Fault(node: rule["ports"] ?? rule, message: "who may call at one port has to be named")
            }
            for port in ports { found[port, default: []] += from }
        }
        var specs: [NetworkPolicySpec] = []
        for (port, from) in found.sorted(by: { ($0.key?.description ?? "") < ($1.key?.description ?? "") }) {
            let spec = NetworkPolicySpec(to: PolicyTarget(app: app.name, port: port), from: from)
            guard spec.from.count <= NetworkPolicySpec.callersMax else {
                throw Fault(
                    node: object.node["spec"]?["ingress"] ?? object.node,
                    message: "it has more than \(NetworkPolicySpec.callersMax) callers: name their namespace")
            }
            specs.append(spec)
        }
        return specs
    }

    /// Of the containers; nil for all.
    private func ports(_ rule: KubeNode, _ app: KubeApp) throws(Fault) -> [HostPort?] {
        var ports: [HostPort?] = []
        for port in rule["ports"]?.items ?? [] {
            if let end = port["endPort"] { throw Fault(node: end, message: "name each port by itself") }
            guard let kind = PortProtocol(rawValue: (port["protocol"]?.text ?? "TCP").lowercased()) else {
                throw Fault(node: port["protocol"] ?? port, message: "there are TCP and UDP here")
            }
            guard let target = app.target(port["port"], nil) else {
                throw Fault(node: port["port"] ?? port, message: "no container of `\(app.name)` has such a port")
            }
            ports.append(HostPort(target.number, protocol: kind))
        }
        return ports.isEmpty ? [nil] : ports
    }

    /// - Returns: nil for everybody.
    func callers(_ peer: KubeNode, _ object: KubeObject) throws(Fault) -> [PolicyCaller]? {
        if let block = peer["ipBlock"] {
            if let holes = block["except"], !holes.texts.isEmpty {
                throw Fault(node: holes, message: "a range has no exceptions: name the ranges that may call")
            }
            guard let range = IPSubnet(block["cidr"]?.text ?? "") else {
                throw Fault(node: block["cidr"] ?? block, message: "it is no range of addresses")
            }
            return range.prefix == 0 ? nil : [.clients(range)]
        }
        let own = space(object.namespace), pods = KubeSelector(peer["podSelector"])
        var namespace = own
        if let place = peer["namespaceSelector"] {
            let selector = KubeSelector(place)
            if selector.isEmpty, pods.isEmpty { return nil }
            guard let name = selector.only("kubernetes.io/metadata.name") ?? selector.only("name") else {
                throw Fault(
                    node: place, message: "namespaces have no labels: name one by kubernetes.io/metadata.name")
            }
            namespace = ObjectName.make(name)
        }
        guard !pods.isEmpty else { return [.namespace(namespace)] }
        guard namespace == own else {
            throw Fault(node: peer["podSelector"] ?? peer, message: "of another namespace all apps may call, or none")
        }
        let found = known.filter { $0.namespace == object.namespace && pods.selects($0.labels) }
        guard !found.isEmpty else {
            throw Fault(node: peer["podSelector"] ?? peer, message: "no app in these files has \(pods)")
        }
        return found.map { .app($0.name, service: nil) }
    }
}
