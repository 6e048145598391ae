// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// An app while it comes together.
struct KubeApp: Sendable {
    struct Port: Sendable {
        var name: String?
        var number: UInt16
        var kind: String = "TCP"
    }

    var namespace: String?
    var name: String
    /// Its pod.
    var service: ServiceSpec
    /// Of its pods: Services find it by them.
    var labels: [String: String]
    var ports: [Port]
    let node: KubeNode
    /// The volumes of its claim templates.
    var templates: [String] = []

    /// The port that a Service leads to. No container has to declare it.
    func target(_ wanted: KubeNode?, _ standard: Int?) -> Port? {
        if let name = wanted?.text, Int(name) == nil { return ports.first { $0.name == name } }
        let number = wanted?.integer ?? wanted?.text.flatMap { Int($0) } ?? standard
        guard let number = number.flatMap({ UInt16(exactly: $0) }), number > 0 else { return nil }
        return ports.first { $0.number == number } ?? Port(number: number)
    }
}

/// Deployments, StatefulSets, DaemonSets and Pods as apps.
enum KubeApps {
    /// - Parameter taken: names of other apps of the namespace.
    static func app(
        _ object: KubeObject, space: String, taken: Set<String>, _ draft: inout KubeDraft
    ) -> KubeApp? {
        let spec = object.node["spec"]
        let template = object.kind == "Pod" ? object.node : spec?["template"]
        guard let template, let pod = template["spec"] else {
            draft.refuse(object.node, "no containers are defined")
            return nil
        }
        let name = ObjectName.make(object.name, besides: taken)
        if name != object.name {
            draft.say(.changed, object.node["metadata"] ?? object.node, "renamed to `\(name)`")
        }
        if let limit = pod["activeDeadlineSeconds"] {
            draft.refuse(limit, "an app cannot have a deadline; use a Job instead")
        }
        var labels = object.node["metadata"]?["labels"]?.pairs ?? [:]
        let own = template["metadata"]?["labels"]?.pairs ?? [:]
        labels.merge(own) { $1 }
        let isGlobal = object.kind == "DaemonSet"
        let shared = KubePod(
            app: name, namespace: object.namespace, space: space,
            replicas: isGlobal ? 1 : spec?["replicas"]?.integer ?? 1,
            mode: isGlobal ? .global : nil, template: template, labels: labels,
            templates: templates(spec, app: name, &draft), spec: pod)
        guard var service = shared.service(&draft) else { return nil }
        service.restart = restart(pod)
        if isGlobal, let claim = service.volumes(of: [Int]()).first {
            draft.say(
                .changed, pod["volumes"] ?? pod,
                "each node gets its own volume for the claim `\(claim)`; other workloads do not see that data")
        }
        return KubeApp(
            namespace: object.namespace, name: name, service: service, labels: own, ports: shared.ports,
            node: object.node, templates: shared.templates.values.sorted())
    }

    private static func restart(_ pod: KubeNode) -> RestartPolicy {
        switch pod["restartPolicy"]?.text {
        case nil, "Always": .always
        case "OnFailure": .onFailure
        default: .no
        }
    }

    /// A volume for each replica, called as its claim would be, with the replica's number at the end.
    private static func templates(_ spec: KubeNode?, app: String, _ draft: inout KubeDraft) -> [String: String] {
        var names: [String: String] = [:]
        for claim in spec?["volumeClaimTemplates"]?.items ?? [] {
            guard let name = claim["metadata"]?["name"]?.text else {
                draft.refuse(claim, "`metadata.name` is required")
                continue
            }
            let volume = "\(ObjectName.make("\(name)-\(app)", most: 35))-\(ReplicaVolumes.placeholder)"
            names[name] = volume
            draft.say(.honoured, claim, "becomes volume `\(volume)`, one for each replica")
            KubeClaims.check(claim["spec"], &draft)
        }
        return names
    }
}

/// PersistentVolumeClaims: volumes are made when an app has them first.
enum KubeClaims {
    static func check(_ spec: KubeNode?, _ draft: inout KubeDraft) {
        if let mode = spec?["volumeMode"], mode.text == "Block" {
            draft.refuse(mode, "block volumes are not supported; a volume is a directory")
        }
        if let modes = spec?["accessModes"], modes.texts.contains(where: { $0.hasSuffix("Many") }) {
            draft.say(.changed, modes, "a volume is stored on one node, and all tasks that use it run on that node")
        }
    }
}
