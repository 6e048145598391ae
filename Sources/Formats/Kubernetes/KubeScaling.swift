// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// HorizontalPodAutoscalers. There, shares are of what a container asks for; here, of what it may use.
enum KubeScaling {
    /// - Parameter apps: the one that is scaled begins with as many replicas as it has at least.
    static func autoscaler(
        _ object: KubeObject, _ apps: inout [KubeApp], _ draft: inout KubeDraft
    ) -> KubePlan.Autoscaler? {
        guard let spec = object.node["spec"], let target = spec["scaleTargetRef"], let name = target["name"]?.text
        else {
            draft.refuse(object.node, "`scaleTargetRef` with a name is required")
            return nil
        }
        guard let most = spec["maxReplicas"]?.integer else {
            draft.refuse(spec, "`maxReplicas` is required")
            return nil
        }
        var least = spec["minReplicas"]?.integer ?? 1
        let kind = target["kind"]?.text ?? "Deployment"
        let position = apps.firstIndex { $0.namespace == object.namespace && $0.node.object == "\(kind)/\(name)" }
        guard let position else {
            draft.say(
                .changed, target,
                "\(kind) `\(name)` is not in these files; include it in the import, or run hivemind app autoscale "
                    + "\(ObjectName.make(name)) --min \(least) --max \(most) --cpu 70")
            return nil
        }
        let app = apps[position], service = app.service
        if least == 0 {
            least = 1
            draft.say(
                .changed, spec["minReplicas"] ?? spec,
                "at least one replica runs; to scale to zero: hivemind app autoscale \(app.name) --min 0 --max "
                    + "\(most)")
        }
        var rule = AutoscaleRequest(service: service.name, min: least, max: most)
        if let share = spec["targetCPUUtilizationPercentage"] {
            rule.cpuPercent = processors(service.totalResources, share: share.integer, cores: nil, share, &draft)
        }
        let metrics = spec["metrics"]?.items ?? []
        for metric in metrics { read(metric, app.name, service.totalResources, &rule, &draft) }
        if metrics.isEmpty, rule.cpuPercent == nil {
            // As there, where nothing is said.
            rule.cpuPercent = processors(
                service.totalResources, share: 80, cores: nil, spec["maxReplicas"] ?? spec, &draft)
        }
        guard rule.cpuPercent != nil || rule.memoryPercent != nil else {
            draft.say(.changed, object.node, "the autoscaler is not created, because none of its metrics is supported")
            return nil
        }
        do throws(Problem) { try rule.validate() } catch {
            draft.refuse(spec, error.detail)
            return nil
        }
        apps[position].service.replicas = min(max(service.replicas, least), most)
        return KubePlan.Autoscaler(namespace: object.namespace, app: app.name, rule: rule)
    }

    private static func read(
        _ metric: KubeNode, _ app: String, _ resources: Resources, _ rule: inout AutoscaleRequest,
        _ draft: inout KubeDraft
    ) {
        let target = metric["resource"]?["target"]
        let share = target?["averageUtilization"]?.integer
        let amount = target?["averageValue"].flatMap { KubeQuantity.value($0.value) }
        switch metric["resource"]?["name"]?.text {
        case "cpu" where share != nil || amount != nil:
            rule.cpuPercent = processors(resources, share: share, cores: amount, metric, &draft)
        case "memory" where share != nil || amount != nil:
            guard let limit = resources.memoryBytes else {
                return draft.say(
                    .changed, metric,
                    "the metric is skipped, because the container has no memory limit; set one, then run hivemind "
                        + "app autoscale \(app) --memory 80"
                )
            }
            let asked = Double(resources.reservedMemoryBytes ?? limit)
            rule.memoryPercent = percent(
                of: Double(limit), amount ?? asked * Double(share ?? 0) / 100, share, metric, &draft)
        default:
            draft.say(
                .changed, metric,
                "the metric is skipped; autoscaling supports only CPU, memory and HTTP requests to domains: hivemind "
                    + "app autoscale \(app) --max \(rule.max) --requests 50")
        }
    }

    private static func processors(
        _ resources: Resources, share: Int?, cores: Double?, _ node: KubeNode, _ draft: inout KubeDraft
    ) -> Int {
        let limit = Double(resources.cpuMillis ?? 1000)
        let asked = Double(resources.reservedCpuMillis ?? Int(limit))
        return percent(of: limit, cores.map { $0 * 1000 } ?? asked * Double(share ?? 0) / 100, share, node, &draft)
    }

    private static func percent(
        of limit: Double, _ amount: Double, _ share: Int?, _ node: KubeNode, _ draft: inout KubeDraft
    ) -> Int {
        let percent = Int(min(max((amount / limit * 100).rounded(), 1), 1000))
        if percent != share {
            let text = "converted to \(percent) % of a replica's limit"
            if abs(Double(percent) * limit / 100 - amount) <= amount / 10 {
                draft.note(node, "\(text), which is equivalent")
            } else {
                draft.say(.changed, node, "\(text), the nearest possible target")
            }
        }
        return percent
    }
}
