// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// NetworkPolicies as network policies and namespace defaults. As in Kubernetes, the policies of one app add up.
struct KubePolicies: Sendable {
    /// An app, job or schedule that selectors can match.
    struct Subject: Sendable {
        var namespace: String?
        var name: String
        var labels: [String: String]
        /// Nil for a job or schedule.
        var app: KubeApp?
    }

    /// Namespaces by the default that the files ask for.
    struct Defaults: Sendable {
        var closed: [String?] = []
        var opened: [String?] = []

        /// An allow-all policy outweighs a deny-all policy.
        mutating func set(_ namespace: String?, isOpen: Bool) {
            guard !opened.contains(namespace) else { return }
            closed.removeAll { $0 == namespace }
            if isOpen { opened.append(namespace) } else { closed.append(namespace) }
        }
    }

    private(set) var ingress: [KubePlan.Policy] = []
    private(set) var egress: [KubePlan.Limit] = []
    private(set) var ingressDefaults = Defaults()
    private(set) var egressDefaults = Defaults()
    private let subjects: [Subject]
    /// The labels of the Namespace objects, by name.
    private var namespaces: [String: [String: String]] = [:]
    private let space: @Sendable (String?) -> String

    init(
        _ objects: [KubeObject], _ subjects: [Subject], documents: [Value],
        space: @escaping @Sendable (String?) -> String,
        _ draft: inout KubeDraft
    ) {
        self.subjects = subjects
        self.space = space
        for document in documents.flatMap({ $0["items"]?.list ?? [$0] }) where document["kind"]?.text == "Namespace" {
            let metadata: KubeNode? = KubeNode(object: "", number: 0, path: "", value: document)["metadata"]
            if let name = metadata?["name"]?.text { namespaces[name] = metadata?["labels"]?.pairs ?? [:] }
        }
        for object in objects {
            guard let spec = object.node["spec"] else {
                draft.refuse(object.node, "`spec` is required")
                continue
            }
            let types = spec["policyTypes"]?.texts ?? []
            if let place = spec["policyTypes"], !Set(types).isSubset(of: ["Ingress", "Egress"]) {
                draft.refuse(place, "the policy types must be Ingress or Egress")
            }
            if types.isEmpty || types.contains("Ingress") { add(object, spec, isEgress: false, &draft) }
            if types.contains("Egress") || types.isEmpty && spec["egress"]?.items.isEmpty == false {
                add(object, spec, isEgress: true, &draft)
            }
        }
    }

    private mutating func add(_ object: KubeObject, _ spec: KubeNode, isEgress: Bool, _ draft: inout KubeDraft) {
        let reader = KubePolicyRules(
            object: object, isEgress: isEgress, subjects: subjects, namespaces: namespaces, space: space)
        let rules = reader.withoutDNS(spec[isEgress ? "egress" : "ingress"]?.items ?? [], &draft)
        let selector = KubeSelector(spec["podSelector"]), place = spec["podSelector"] ?? spec
        if let fault = selector.fault { return draft.refuse(place, fault) }
        let isOpen = rules.contains(where: reader.allowsAll)
        // The namespace's other apps cannot be given these rules, so they get none. They already accept only its apps.
        if selector.isEmpty, isOpen || isEgress || !rules.contains(where: reader.allowsOwnNamespace) {
            if isEgress {
                egressDefaults.set(object.namespace, isOpen: isOpen)
            } else {
                ingressDefaults.set(object.namespace, isOpen: isOpen)
            }
            if rules.isEmpty { return }
            if !isOpen { draft.warn(place, "allows no traffic for apps of the namespace that are not in these files") }
        } else if selector.isEmpty {
            draft.say(.changed, place, "applies only to the apps in these files, not to other apps in the namespace")
        }
        let selected = subjects.filter { $0.namespace == object.namespace && selector.selects($0.labels) }
        if selected.isEmpty, !(selector.isEmpty && isOpen) {
            let command = isEgress ? "--egress --from APP --to DESTINATION" : "--to APP --from CALLER"
            let message: String =
                "the policy selects no app in these files; import it with its app, or run hivemind "
                + "network policy create NAME \(command)"
            // Charts often keep the policy of a component that is turned off.
            let isHarmless: Bool = isOpen || draft.isRelease && !subjects.isEmpty
            if isHarmless { draft.warn(spec, message) } else { draft.refuse(spec, message) }
        }
        for subject in selected where isEgress || subject.app != nil {
            guard subject.app?.service.options?.network == nil else {
                draft.say(.changed, place, "does not apply to `\(subject.name)`, which uses the host network")
                continue
            }
            var goals = rules.flatMap { reader.goals(of: $0, for: subject, &draft) }
            if isOpen { goals = KubePolicyRules.everyone.map { PolicyGoal($0) } }
            // A policy cannot be empty, and an app reaches itself in any case.
            if goals.isEmpty { goals = [PolicyGoal(.app(subject.name, service: nil))] }
            let isAlone = selected.count(where: { isEgress || $0.app != nil }) == 1
            if isEgress {
                limit(subject, to: goals, object, isAlone: isAlone)
            } else {
                admit(goals, to: subject, object, isAlone: isAlone)
            }
        }
    }

    private mutating func admit(_ callers: [PolicyGoal], to subject: Subject, _ object: KubeObject, isAlone: Bool) {
        let byPort = Dictionary(grouping: callers, by: \.port).sorted {
            ($0.key?.description ?? "") < ($1.key?.description ?? "")
        }
        for (port, callers) in byPort {
            let name =
                byPort.count == 1 && isAlone
                ? object.name : "\(object.name)-\(subject.name)\(port.map { "-\($0.number)" } ?? "")"
            for part in Self.split(callers, most: NetworkPolicySpec.callersMax) {
                let spec = NetworkPolicySpec(to: PolicyTarget(app: subject.name, port: port), from: part.map(\.place))
                ingress.append(
                    KubePlan.Policy(namespace: object.namespace, name: free(name, in: object.namespace), spec: spec))
            }
        }
    }

    private mutating func limit(_ subject: Subject, to goals: [PolicyGoal], _ object: KubeObject, isAlone: Bool) {
        var name = isAlone ? object.name : "\(object.name)-\(subject.name)"
        if !name.hasSuffix("egress") { name += "-egress" }
        for part in Self.split(goals, most: EgressPolicySpec.goalsMax) {
            let spec = EgressPolicySpec(from: PolicyTarget(app: subject.name), to: part)
            egress.append(
                KubePlan.Limit(namespace: object.namespace, name: free(name, in: object.namespace), spec: spec))
        }
    }

    private static func split(_ goals: [PolicyGoal], most: Int) -> [[PolicyGoal]] {
        let all = Set(goals).sorted { $0.description < $1.description }
        return stride(from: 0, to: all.count, by: most).map { Array(all[$0...].prefix(most)) }
    }

    private func free(_ name: String, in namespace: String?) -> String {
        let taken =
            ingress.filter { $0.namespace == namespace }.map(\.name)
            + egress.filter { $0.namespace == namespace }.map(\.name)
        return ObjectName.make(name, besides: Set(taken))
    }
}
