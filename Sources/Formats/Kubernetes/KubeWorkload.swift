// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// The settings that a Deployment, StatefulSet or DaemonSet adds to its pod: host names, and how replicas are replaced.
enum KubeWorkload {
    static func apply(_ object: KubeObject, to app: inout KubeApp, space: String, _ draft: inout KubeDraft) {
        guard let spec = object.node["spec"] else { return }
        name(&app.service, object, spec, space: space, &draft)
        guard object.kind != "Pod" else { return }
        replace(&app.service, object, spec, &draft)
        limit(&app.service, by: spec["progressDeadlineSeconds"], &draft)
    }

    private static func name(
        _ service: inout ServiceSpec, _ object: KubeObject, _ spec: KubeNode, space: String, _ draft: inout KubeDraft
    ) {
        var options = service.options ?? ContainerOptions()
        var domain = (spec["template"]?["spec"] ?? spec)["subdomain"]?.text
        if object.kind == "StatefulSet" {
            options.ordinals = Ordinals(prefix: object.name, start: spec["ordinals"]?["start"]?.integer)
            domain = spec["serviceName"]?.text
            if service.replicas > 1, spec["podManagementPolicy"]?.text != "Parallel" {
                draft.say(
                    .changed, spec["podManagementPolicy"] ?? spec,
                    "replicas start at the same time, as with podManagementPolicy: Parallel")
            }
        } else if object.kind == "Pod", service.hostname == nil, ObjectName.make(object.name, most: 63) == object.name {
            service.hostname = object.name
        }
        if let domain, !domain.isEmpty { options.domainName = "\(domain).\(space).svc.cluster.local" }
        service.options = options.isEmpty ? nil : options
    }

    private static func replace(
        _ service: inout ServiceSpec, _ object: KubeObject, _ spec: KubeNode, _ draft: inout KubeDraft
    ) {
        var rules = UpdateRules()
        // Two replicas must not have one name at the same time.
        if object.kind == "StatefulSet" { rules.order = .stopFirst }
        if let seconds = spec["minReadySeconds"], let value = seconds.integer, value > 0 {
            rules.monitorMilliseconds = Int64(min(value, 86_400)) * 1000
            draft.note(seconds, "counted from the container's start, not from when it is ready")
        }
        if let strategy = spec["strategy"] ?? spec["updateStrategy"] {
            let steps = strategy["rollingUpdate"], surge = steps?["maxSurge"]
            if strategy["type"]?.text == "Recreate" {
                (rules.order, rules.parallelism) = (.stopFirst, 0)
            } else if let partition = steps?["partition"], partition.integer ?? 0 > 0 {
                draft.refuse(partition, "all replicas would be updated; set it to 0 when they may be")
            } else if strategy["type"]?.text == "OnDelete" {
                draft.say(.changed, strategy, "every change replaces all replicas, one by one")
            } else if let steps, steps.entries.contains(where: { $0.key != "partition" }) {
                if surge?.integer == 0 || surge?.text == "0%" { rules.order = .stopFirst }
                draft.note(strategy, "replicas are replaced one by one")
            }
        }
        service.update = rules.isEmpty ? nil : rules
    }

    private static func limit(_ service: inout ServiceSpec, by deadline: KubeNode?, _ draft: inout KubeDraft) {
        guard let deadline, let seconds = deadline.integer else { return }
        draft.note(
            deadline,
            "a replica with probes has at least this long to become ready; otherwise the release is rolled "
                + "back")
        func limit(_ container: inout ServiceSpec) {
            guard container.health?.separate != nil else { return }
            container.health?.startPeriodMilliseconds = Int64(min(max(1, seconds), 86_400)) * 1000
        }
        limit(&service)
        var others = service.otherContainers
        for index in others.indices { limit(&others[index].spec) }
        if !others.isEmpty { service.pod?.containers = others }
    }
}
