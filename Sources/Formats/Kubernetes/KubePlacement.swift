// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Projects

/// On which nodes a pod may run. Labels of nodes keep the names they have in the manifest, but for those every node has.
enum KubePlacement {
    static func place(_ spec: inout ServiceSpec, _ pod: KubePod, _ draft: inout KubeDraft) {
        var placement = Placement()
        func require(_ label: String, isEqual: Bool = true, _ value: String, _ node: KubeNode) {
            // Every node runs Linux.
            if ["kubernetes.io/os", "beta.kubernetes.io/os"].contains(label), isEqual, value == "linux" { return }
            let field = field(label)
            let text = "\(field) \(isEqual ? "==" : "!=") \(value)"
            guard PlacementConstraint(text) != nil else {
                return draft.refuse(node, "label `\(label)` with the value `\(value)` is not a valid node constraint")
            }
            placement.constraints.append(text)
            if field.hasPrefix("node.labels.") {
                draft.say(.honoured, node, "add this label to the nodes: hivemind node label NODE \(label)=\(value)")
            }
        }
        for (label, node) in pod.spec["nodeSelector"]?.entries ?? [] { require(label, node.text ?? "", node) }
        if let node = pod.spec["nodeName"], let name = node.text { require("kubernetes.io/hostname", name, node) }
        if let affinity = pod.spec["affinity"] {
            for (label, isEqual, value, node) in constraints(affinity, &draft) {
                require(label, isEqual: isEqual, value, node)
            }
            if keepsApart(affinity, pod.labels, &draft) { placement.maxReplicasPerNode = 1 }
        }
        for toleration in pod.spec["tolerations"]?.items ?? [] {
            guard let key = toleration["key"]?.text, !key.isEmpty else {
                draft.say(
                    .changed, toleration, "a toleration for all taints is not supported; list each taint by its key")
                continue
            }
            // What these stand for keeps nobody away here, or is known by itself.
            if key.hasPrefix("node.kubernetes.io/") || key.hasPrefix("node-role.kubernetes.io/") { continue }
            placement.tolerations.append(key)
            if let value = toleration["value"], value.text?.isEmpty == false {
                draft.say(.changed, value, "taints have a key but no value: hivemind node taint NODE \(key)")
            }
        }
        for rule in pod.spec["topologySpreadConstraints"]?.items ?? [] {
            if let wish = rule["whenUnsatisfiable"], wish.text != "ScheduleAnyway" {
                draft.say(.changed, wish, "replicas are spread as evenly as the nodes' capacity allows")
            }
            // Nodes and zones are thought of in any case.
            guard let label = rule["topologyKey"]?.text, !isHost(label), !isZone(label),
                !placement.spread.contains(label)
            else { continue }
            placement.spread.append(label)
        }
        spec.placement = placement.isEmpty ? nil : placement
    }

    private static func isHost(_ label: String) -> Bool { label.hasSuffix("kubernetes.io/hostname") }
    private static func isZone(_ label: String) -> Bool {
        label == "topology.kubernetes.io/zone" || label == "failure-domain.beta.kubernetes.io/zone"
    }

    private static func field(_ label: String) -> String {
        if ["kubernetes.io/arch", "beta.kubernetes.io/arch"].contains(label) { return "node.platform.arch" }
        return isHost(label) ? "node.hostname" : "node.labels.\(isZone(label) ? Placement.zoneLabel : label)"
    }

    private typealias Constraint = (label: String, isEqual: Bool, value: String, node: KubeNode)

    private static func constraints(_ affinity: KubeNode, _ draft: inout KubeDraft) -> [Constraint] {
        guard let nodes = affinity["nodeAffinity"] else { return [] }
        if let wish = nodes["preferredDuringSchedulingIgnoredDuringExecution"] {
            draft.say(.changed, wish, "preferred node affinity has no effect; make it required instead")
        }
        guard let required = nodes["requiredDuringSchedulingIgnoredDuringExecution"] else { return [] }
        let terms = required["nodeSelectorTerms"]?.items ?? []
        guard terms.count == 1, let term = terms.first, term["matchFields"] == nil else {
            draft.refuse(
                required,
                "only a single term with matchExpressions is supported; give the nodes a common label")
            return []
        }
        return (term["matchExpressions"]?.items ?? []).flatMap { expression -> [Constraint] in
            let label = expression["key"]?.text ?? "", values = expression["values"]?.texts ?? []
            let sign = expression["operator"]?.text
            switch sign {
            case "In" where label.hasSuffix("kubernetes.io/os") && values.contains("linux"): return []
            // Hivemind runs on no others.
            case "In" where label.hasSuffix("kubernetes.io/arch") && Set(values).isSuperset(of: ["amd64", "arm64"]):
                return []
            case "In" where values.count == 1, "NotIn": return values.map { (label, sign == "In", $0, expression) }
            default:
                draft.refuse(
                    expression,
                    "only `In` with one value and `NotIn` are supported; give the nodes a common label")
                return []
            }
        }
    }

    /// At most one replica on a node.
    private static func keepsApart(_ affinity: KubeNode, _ labels: [String: String], _ draft: inout KubeDraft) -> Bool {
        if let near = affinity["podAffinity"] {
            draft.say(
                near["requiredDuringSchedulingIgnoredDuringExecution"] == nil ? .changed : .refused, near,
                "pod affinity is not supported; use a node label instead")
        }
        guard let apart = affinity["podAntiAffinity"] else { return false }
        let terms = apart["requiredDuringSchedulingIgnoredDuringExecution"]?.items ?? []
        let required = terms.filter { KubeSelector($0["labelSelector"]).selects(labels) }
        for term in terms where !KubeSelector(term["labelSelector"]).selects(labels) {
            draft.say(.changed, term, "anti-affinity to other apps is not supported; use node labels instead")
        }
        if required.isEmpty {
            if terms.isEmpty { draft.say(.honoured, apart, "replicas are always spread across nodes and zones") }
            return false
        }
        let isOnHosts = required.allSatisfy { isHost($0["topologyKey"]?.text ?? "") }
        draft.say(
            isOnHosts ? .honoured : .changed, apart,
            isOnHosts
                ? "at most one replica per node, regardless of other apps on the node"
                : "at most one replica per node; replicas are spread evenly across zones"
        )
        return true
    }
}
