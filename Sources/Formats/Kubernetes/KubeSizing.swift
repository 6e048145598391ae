// SPDX-License-Identifier: Apache-2.0
internal import Compose
package import FeatureAPI
internal import Model
internal import Projects

/// A VerticalPodAutoscaler. Its bounds apply to a container's request; those of a rule apply to the limit, if there is one.
package struct KubeAutosizer: Codable, Sendable {
    package var namespace: String?
    package var app: String
    package var rule: AutosizeRule

    init?(_ object: KubeObject, _ apps: [KubeApp], _ draft: inout KubeDraft) {
        guard let spec = object.node["spec"], let target = spec["targetRef"], let name = target["name"]?.text else {
            draft.refuse(object.node, "`targetRef` with a name is required")
            return nil
        }
        let kind: String = target["kind"]?.text ?? "Deployment"
        guard let found = apps.first(where: { $0.namespace == object.namespace && $0.node.object == "\(kind)/\(name)" })
        else {
            draft.say(
                .changed, target,
                "\(kind) `\(name)` is not in these files; include it in the import, or run hivemind app autosize "
                    + "\(ObjectName.make(name)) --max-cpu 2 --max-memory 1g")
            return nil
        }
        guard Self.isAutomatic(spec["updatePolicy"]?["updateMode"], found.name, &draft) else { return nil }
        guard found.service.isSizable else {
            draft.say(.changed, target, "limits are not adjusted automatically, because the pod has several containers")
            return nil
        }
        let policy: KubeNode? = Self.policy(in: spec, for: found)
        guard policy?["mode"]?.text != "Off" else { return nil }
        (namespace, app, rule) = (object.namespace, found.name, AutosizeRule(service: found.service.name))
        let controlled: [String] = policy?["controlledResources"]?.texts ?? ["cpu", "memory"]
        for resource in SizedResource.allCases where controlled.contains(resource.rawValue) {
            let most: Int64? = Self.bound(policy?["maxAllowed"], resource, found.service.resources, &draft)
            let least: Int64? = Self.bound(policy?["minAllowed"], resource, found.service.resources, &draft)
            rule[max: resource] = most
            rule[min: resource] = least ?? (most == nil ? resource.defaultMinimum : nil)
        }
        if let values = policy?["controlledValues"], values.text == "RequestsOnly" {
            draft.say(.changed, values, "a limit changes together with its request")
        }
        guard !rule.resources.isEmpty else {
            draft.say(
                .changed, policy ?? spec, "the autoscaler is not created, because it controls neither CPU nor memory")
            return nil
        }
        do throws(Problem) { try rule.validate() } catch {
            draft.refuse(policy ?? spec, error.detail)
            return nil
        }
    }

    private static func isAutomatic(_ mode: KubeNode?, _ app: String, _ draft: inout KubeDraft) -> Bool {
        guard let mode, let text = mode.text else { return true }
        switch text {
        case "Auto", "Recreate", "InPlace", "InPlaceOrRecreate": return true
        case "Off": draft.note(mode, "to see the recommendation, run hivemind app recommend \(app)")
        case "Initial":
            draft.say(
                .changed, mode,
                "limits are not adjusted at the start of a container; run hivemind app recommend \(app) instead")
        default: draft.refuse(mode, "must be Off, Initial, Recreate, InPlaceOrRecreate, InPlace or Auto")
        }
        return false
    }

    /// The policy that names the main container, or else the one for all containers.
    private static func policy(in spec: KubeNode, for app: KubeApp) -> KubeNode? {
        let pod: KubeNode? = app.node["spec"]?["template"]?["spec"] ?? app.node["spec"]
        let container: String? = pod?["containers"]?.items.first?["name"]?.text
        let policies: [KubeNode] = spec["resourcePolicy"]?["containerPolicies"]?.items ?? []
        return policies.first { $0["containerName"]?.text == container }
            ?? policies.first { $0["containerName"]?.text == "*" }
    }

    private static func bound(
        _ bounds: KubeNode?, _ resource: SizedResource, _ resources: Resources, _ draft: inout KubeDraft
    ) -> Int64? {
        guard let node = bounds?[resource.rawValue],
            let amount = resource == .cpu ? KubeQuantity.millis(node).map({ Int64($0) }) : KubeQuantity.whole(node)
        else { return nil }
        var size: Double = Double(amount)
        if let limit = resource.limit(in: resources), let request = resource.reservation(in: resources), request > 0 {
            size *= Double(limit) / Double(request)
        }
        let range: ClosedRange<Int64> = resource.validRange
        let result: Int64 = Int64(min(max(size, Double(range.lowerBound)), Double(range.upperBound)))
        if result != amount { draft.note(node, "converted to a limit of \(resource.text(result))") }
        return result
    }
}
