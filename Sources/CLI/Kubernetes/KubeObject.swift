// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import Projects

/// One object of a manifest.
package struct KubeObject: Sendable {
    package let kind: String
    /// As it is written.
    package let name: String
    /// Nil for where everything goes that names none.
    package let namespace: String?
    package let node: KubeNode
    /// Nil for an ordinary object.
    var hook: KubeHook?

    /// Kinds that become something.
    static let known: Set<String> = [
        "ConfigMap", "CronJob", "DaemonSet", "Deployment", "HorizontalPodAutoscaler", "Ingress", "Job", "NetworkPolicy",
        "PersistentVolumeClaim", "Pod", "Secret", "Service", "StatefulSet",
    ]

    private static let rights = "there is no Kubernetes that containers could ask"
    private static let former = "it is of the cluster that the file comes from"

    private static let monitors = "there is no Prometheus Operator: add the target or rule to your Prometheus yourself"
    private static let admission = "there is no Kubernetes API whose requests it could check"

    /// Kinds that become nothing, with what is there instead.
    static let others: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "Namespace": (.honoured, "it is there as soon as something is in it"),
        "ReplicaSet": (.ignored, "its Deployment counts; one by itself is to be written as a Deployment"),
        "ReplicationController": (.refused, "write it as a Deployment"),
        "VerticalPodAutoscaler": (.changed, "limits are what you say: hivemind app update"),
        "PodDisruptionBudget": (.changed, "a node is drained a tenth of a service at a time"),
        "ServiceAccount": (.ignored, rights), "Role": (.ignored, rights), "RoleBinding": (.ignored, rights),
        "ClusterRole": (.ignored, rights), "ClusterRoleBinding": (.ignored, rights),
        "PersistentVolume": (.ignored, "volumes are directories of the nodes"),
        "StorageClass": (.ignored, "volumes are directories of the nodes"),
        "IngressClass": (.ignored, "there is one way in"),
        "HTTPRoute": (.refused, "write it as an Ingress, or afterwards: hivemind route add DOMAIN --app APP"),
        "IngressRoute": (.refused, "write it as an Ingress, or afterwards: hivemind route add DOMAIN --app APP"),
        "PriorityClass": (.ignored, "all containers count the same"),
        "RuntimeClass": (.ignored, "all containers are run by runc"),
        "LimitRange": (.changed, "each container has the limits that it names"),
        "ResourceQuota": (.changed, "say it by hand: hivemind quota set NAMESPACE --cpus 8"),
        "Endpoints": (.ignored, former), "EndpointSlice": (.ignored, former), "Event": (.ignored, former),
        "Lease": (.ignored, former), "Node": (.ignored, former), "ControllerRevision": (.ignored, former),
        "Kustomization": (.refused, "let it be put together first: kubectl kustomize DIR | hivemind import kube -"),
        "ServiceMonitor": (.ignored, monitors), "PodMonitor": (.ignored, monitors),
        "PrometheusRule": (.ignored, monitors),
        "Probe": (.ignored, monitors), "ScrapeConfig": (.ignored, monitors), "PodMonitoring": (.ignored, monitors),
        "PodSecurityPolicy": (.ignored, admission), "SecurityContextConstraints": (.ignored, admission),
        "MutatingWebhookConfiguration": (.refused, admission), "ValidatingWebhookConfiguration": (.refused, admission),
        "CustomResourceDefinition": (.refused, "there are no kinds of one's own"),
    ]

    /// The objects of a document, those of lists included.
    /// - Parameters:
    ///   - standard: namespace of what names none.
    ///   - number: how many came before; counted on.
    package static func find(
        _ document: Value, standard: String, number: inout Int, _ findings: inout KubeFindings
    ) -> [KubeObject] {
        number += 1
        var node = KubeNode(object: "-", number: number, path: "", value: document)
        guard !document.isNull else { return [] }
        guard let kind = document["kind"]?.text, !kind.isEmpty else {
            findings.say(
                .refused, node,
                document["services"] == nil
                    ? "this is not an object of Kubernetes: it has no `kind`"
                    : "this is a Compose file: hivemind up -f FILE")
            return []
        }
        if kind == "List" || document["items"]?.list != nil {
            return (document["items"]?.list ?? []).flatMap { item in
                find(item, standard: standard, number: &number, &findings)
            }
        }
        let metadata = document["metadata"]
        var written = metadata?["name"]?.text ?? ""
        if written.isEmpty, let start = metadata?["generateName"]?.text {
            written = String(start.reversed().drop { $0 == "-" }.reversed())
        }
        node = KubeNode(object: "\(kind)/\(written)", number: number, path: "", value: document)
        let hook = KubeHook(node, &findings)
        if let hook, !hook.isForImport {
            let runs = ["Job", "Pod"].contains(kind)
            findings.say(.ignored, node, hook.reasonToSkip, impact: runs ? .notable : .routine)
            return []
        }
        if let other = others[kind] {
            findings.say(other.verdict, node, other.message, impact: kind == "PodDisruptionBudget" ? .routine : nil)
            return []
        }
        guard known.contains(kind) else {
            findings.say(.refused, node, "there is nothing like it here")
            return []
        }
        guard !written.isEmpty else {
            findings.say(.refused, node, "it has no name")
            return []
        }
        var namespace = metadata?["namespace"]?.text
        if let given = namespace {
            let name = ObjectName.make(given)
            if name != given, let place = node["metadata"]?["namespace"] {
                findings.say(.changed, place, "it is called `\(name)` here")
            }
            namespace = name == standard || given.isEmpty ? nil : name
        }
        return [KubeObject(kind: kind, name: written, namespace: namespace, node: node, hook: hook)]
    }
}
