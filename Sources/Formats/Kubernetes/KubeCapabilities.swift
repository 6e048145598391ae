// SPDX-License-Identifier: Apache-2.0
package import Compose
package import ResourceAPI

/// The entries of `.Capabilities.APIVersions`. A chart omits an object whose kind is not listed.
package enum KubeCapabilities {
    private static let kinds: [(version: String, kinds: [String])] = [
        ("v1", ["ConfigMap", "Namespace", "PersistentVolumeClaim", "Pod", "Secret", "Service", "ServiceAccount"]),
        ("apps/v1", ["DaemonSet", "Deployment", "StatefulSet"]),
        ("batch/v1", ["CronJob", "Job"]),
        ("autoscaling/v1", ["HorizontalPodAutoscaler"]), ("autoscaling/v2", ["HorizontalPodAutoscaler"]),
        ("autoscaling.k8s.io/v1", ["VerticalPodAutoscaler"]),
        ("networking.k8s.io/v1", ["Ingress", "IngressClass", "NetworkPolicy"]),
        ("policy/v1", ["PodDisruptionBudget"]),
        ("rbac.authorization.k8s.io/v1", ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"]),
        ("apiextensions.k8s.io/v1", ["CustomResourceDefinition"]),
    ]

    /// As `GROUP/VERSION` and `GROUP/VERSION/KIND`.
    /// - Parameter coming: CustomResourceDefinitions that are created before the other objects.
    package static func all(defined: [ResourceDefinition], coming: [Value]) -> [String] {
        var all: [(version: String, kinds: [String])] = kinds
        for definition in defined {
            guard let group: String = definition.group else { continue }
            all += definition.versions.map { ("\(group)/\($0)", [definition.kind]) }
        }
        for spec in coming.compactMap({ $0["spec"] }) {
            guard let group: String = spec["group"]?.text, let kind = spec["names"]?["kind"]?.text else { continue }
            all += (spec["versions"]?.list ?? []).compactMap { $0["name"]?.text }.map { ("\(group)/\($0)", [kind]) }
        }
        return Set(all.flatMap { entry in [entry.version] + entry.kinds.map { "\(entry.version)/\($0)" } }).sorted()
    }
}
