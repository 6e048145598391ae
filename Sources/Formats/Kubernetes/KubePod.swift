// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model

/// A pod, as far as all of its containers need it.
struct KubePod: Sendable {
    /// The app's name.
    let app: String
    let namespace: String?
    /// The namespace in full.
    let space: String
    let replicas: Int
    let mode: ServiceMode?
    let labels: [String: String]
    /// `spec` of the pod.
    let spec: KubeNode
    let annotations: [String: String]
    /// Volumes that each replica gets, by the names of their claim templates.
    let templates: [String: String]
    /// By name.
    private let volumes: [String: KubeNode]

    init(
        app: String, namespace: String?, space: String, replicas: Int, mode: ServiceMode?, template: KubeNode,
        labels: [String: String], templates: [String: String] = [:], spec: KubeNode
    ) {
        self.app = app
        self.namespace = namespace
        self.space = space
        self.replicas = replicas
        self.mode = mode
        self.labels = labels
        self.templates = templates
        self.spec = spec
        annotations = template["metadata"]?["annotations"]?.pairs ?? [:]
        volumes = Dictionary(
            keepingFirst: (spec["volumes"]?.items ?? []).compactMap { volume in
                volume["name"]?.text.map { ($0, volume) }
            })
    }

    func volume(_ name: String) -> KubeNode? { volumes[name] }

    /// `fsGroup`
    var fileGroup: UInt32? { spec["securityContext"]?["fsGroup"]?.integer.flatMap { UInt32(exactly: $0) } }

    /// What `fieldRef` asks for, where it is known before the pod runs.
    func fact(_ path: String) -> String? {
        switch path {
        case "metadata.namespace": return space
        case "spec.serviceAccountName": return spec["serviceAccountName"]?.text ?? "default"
        default: break
        }
        for (prefix, pairs) in [("metadata.labels['", labels), ("metadata.annotations['", annotations)]
        where path.hasPrefix(prefix) && path.hasSuffix("']") {
            return pairs[String(path.dropFirst(prefix.count).dropLast(2))] ?? ""
        }
        return nil
    }
}
