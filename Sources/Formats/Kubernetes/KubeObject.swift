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
        "PersistentVolumeClaim", "Pod", "Secret", "Service", "StatefulSet", "VerticalPodAutoscaler",
    ]

    private static let rights = "there is no Kubernetes API for containers to call"
    private static let former = "applies only to the Kubernetes cluster that the file came from"

    private static let monitors =
        "there is no Prometheus Operator; add the target or rule to your Prometheus configuration"
    private static let routes: String =
        "convert it to an Ingress, or add the route after the import: hivemind route create DOMAIN --app APP"
    private static let admission = "there is no Kubernetes API, so admission control does not apply"

    /// Kinds that become nothing, with what is there instead.
    static let others: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "Namespace": (.honoured, "a namespace is created automatically with its first object"),
        "ReplicaSet": (.ignored, "only the owning Deployment is imported"),
        "ReplicationController": (.refused, "convert it to a Deployment"),
        "PodDisruptionBudget": (.changed, "draining a node moves a tenth of a service's replicas at a time"),
        "ServiceAccount": (.ignored, rights), "Role": (.ignored, rights), "RoleBinding": (.ignored, rights),
        "ClusterRole": (.ignored, rights), "ClusterRoleBinding": (.ignored, rights),
        "PersistentVolume": (.ignored, "volumes are directories on the nodes"),
        "StorageClass": (.ignored, "volumes are directories on the nodes"),
        "IngressClass": (.ignored, "there is only one ingress controller, the built-in one"),
        "HTTPRoute": (.refused, routes), "IngressRoute": (.refused, routes),
        "PriorityClass": (.ignored, "all containers have the same priority"),
        "RuntimeClass": (.ignored, "all containers run with crun or runc"),
        "LimitRange": (.refused, "default limits are not supported; remove it, and set limits on the containers"),
        "ResourceQuota": (.refused, "remove it, and set the quota manually: hivemind quota set NAMESPACE --cpus 8"),
        "Endpoints": (.ignored, former), "EndpointSlice": (.ignored, former), "Event": (.ignored, former),
        "Lease": (.ignored, former), "Node": (.ignored, former), "ControllerRevision": (.ignored, former),
        "Kustomization": (.refused, "build the kustomization first: kubectl kustomize DIR | hivemind import kube -"),
        "ServiceMonitor": (.ignored, monitors), "PodMonitor": (.ignored, monitors),
        "PrometheusRule": (.ignored, monitors),
        "Probe": (.ignored, monitors), "ScrapeConfig": (.ignored, monitors), "PodMonitoring": (.ignored, monitors),
        "VMPodScrape": (.ignored, monitors), "VMServiceScrape": (.ignored, monitors), "VMRule": (.ignored, monitors),
        "VMProbe": (.ignored, monitors), "VMNodeScrape": (.ignored, monitors), "PodLogs": (.ignored, monitors),
        "GrafanaDashboard": (.ignored, "there is no Grafana Operator; import the dashboard into Grafana"),
        "FlowSchema": (.ignored, rights), "PriorityLevelConfiguration": (.ignored, rights),
        "PodSecurityPolicy": (.ignored, admission), "SecurityContextConstraints": (.ignored, admission),
        "MutatingWebhookConfiguration": (.refused, admission), "ValidatingWebhookConfiguration": (.refused, admission),
    ]

    /// The objects of a document, those of lists included.
    /// - Parameters:
    ///   - standard: namespace of what names none.
    ///   - number: how many came before; counted on.
    package static func find(
        _ document: Value, standard: String, isRelease: Bool = false, number: inout Int,
        _ findings: inout KubeFindings
    ) -> [KubeObject] {
        number += 1
        var node = KubeNode(object: "-", number: number, path: "", value: document)
        guard !document.isNull else { return [] }
        guard let kind = document["kind"]?.text, !kind.isEmpty else {
            findings.say(
                .refused, node,
                document["services"] == nil
                    ? "not a Kubernetes object: `kind` is missing"
                    : "this is a Compose file; deploy it with hivemind up -f FILE")
            return []
        }
        if kind == "List" || document["items"]?.list != nil {
            return (document["items"]?.list ?? []).flatMap { item in
                find(item, standard: standard, isRelease: isRelease, number: &number, &findings)
            }
        }
        let metadata = document["metadata"]
        var written = metadata?["name"]?.text ?? ""
        if written.isEmpty, let start = metadata?["generateName"]?.text {
            written = String(start.reversed().drop { $0 == "-" }.reversed())
        }
        node = KubeNode(object: "\(kind)/\(written)", number: number, path: "", value: document)
        let hook = KubeHook(node, isOfRelease: isRelease, &findings)
        if let hook, !hook.isForImport, !hook.canRun || !["ConfigMap", "Secret", "Job", "Pod"].contains(kind) {
            let runs = !isRelease && ["Job", "Pod"].contains(kind)
            findings.say(.ignored, node, hook.reasonToSkip, impact: runs ? .notable : .routine)
            return []
        }
        if kind == "ReplicaSet", metadata?["ownerReferences"] == nil {
            findings.say(.refused, node, "convert it to a Deployment")
            return []
        }
        if kind == "PersistentVolume", let storage = node["spec"]?["nfs"] ?? node["spec"]?["csi"] {
            findings.say(
                .refused, storage,
                "its claim would get an empty local volume; remove this object, and use nfs or hostPath in the pod")
        }
        if let other = others[kind] {
            findings.say(other.verdict, node, other.message, impact: kind == "PodDisruptionBudget" ? .routine : nil)
            return []
        }
        guard known.contains(kind) else {
            findings.say(.refused, node, "this kind of object is not supported")
            return []
        }
        guard !written.isEmpty else {
            findings.say(.refused, node, "`metadata.name` is required")
            return []
        }
        var namespace = metadata?["namespace"]?.text
        if let given = namespace {
            let name = ObjectName.make(given)
            if name != given, let place = node["metadata"]?["namespace"] {
                findings.say(.changed, place, "renamed to `\(name)`")
            }
            namespace = name == standard || given.isEmpty ? nil : name
        }
        return [KubeObject(kind: kind, name: written, namespace: namespace, node: node, hook: hook)]
    }
}
