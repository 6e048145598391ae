// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Compose
package import FeatureAPI
package import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

/// The objects that a manifest creates in the cluster.
package struct HelmInventory: Codable, Sendable {
    package private(set) var objects: [HelmObject] = []
    /// Configs and secrets that exist only while the hooks run.
    package private(set) var temporary: [HelmObject] = []

    /// - Parameter convert: makes the plan of some documents.
    package init(_ plan: KubePlan, _ documents: [Value], convert: ([Value]) -> KubePlan) {
        let others: [Value] = documents.filter {
            $0["metadata"]?["annotations"]?["helm.sh/resource-policy"]?.text?.lowercased() != "keep"
        }
        // Whatever is missing without the annotated documents comes from them.
        let removable: Set<String> = Set(Self.list(others.count == documents.count ? plan : convert(others)).map(\.id))
        var hooks: [String: KubeHook] = [:]
        for (file, hook) in plan.fileHooks { hooks[Self.object(file, plan).id] = hook }
        for var object in Self.list(plan) {
            // As in Helm, a hook outlives its release: it may hold the password of data that remains.
            object.keep = !removable.contains(object.id) || hooks[object.id]?.isTemporary == false
            objects.append(object)
            if hooks[object.id]?.isTemporary == true { temporary.append(object) }
        }
    }

    package static func object(_ file: KubePlan.File, _ plan: KubePlan) -> HelmObject {
        HelmObject(file.file.kind == .secret ? .secret : .config, file.namespace ?? plan.namespace, file.file.name)
    }

    private static func list(_ plan: KubePlan) -> [HelmObject] {
        var found: [HelmObject] = plan.files.map { object($0, plan) }
        func add(_ kind: HelmObject.Kind, _ namespace: String?, _ name: String) {
            found.append(HelmObject(kind, namespace ?? plan.namespace, name))
        }
        for app in plan.apps { add(.app, app.namespace, app.name) }
        for job in plan.jobs where job.hook == nil { add(.job, job.namespace, job.name) }
        for cron in plan.crons { add(.schedule, cron.namespace, cron.name) }
        for route in plan.routes { add(.route, route.namespace, route.address.description) }
        for scaler in plan.autoscalers { add(.autoscaler, scaler.namespace, scaler.app) }
        for sizer in plan.autosizers { add(.verticalAutoscaler, sizer.namespace, sizer.app) }
        for resource in plan.resources { add(.resource, resource.namespace, "\(resource.kind)/\(resource.name)") }
        for policy in plan.policies { add(.networkPolicy, policy.namespace, policy.name) }
        for limit in plan.limits { add(.networkPolicy, limit.namespace, limit.name) }
        for namespace in plan.closed { add(.networkDefault, namespace, "ingress") }
        for namespace in plan.egressClosed { add(.networkDefault, namespace, "egress") }
        for external in plan.externals { add(.externalService, external.namespace, external.name) }
        var seen: Set<String> = []
        return found.filter { seen.insert($0.id).inserted }
    }
}
