// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
package import Findings
internal import Model
internal import ResourceAPI
internal import ResourcePlan
internal import Store

extension WhySubject {
    /// Lets `why` find a custom resource, and report its conditions, its finalizers and the apps that it owns.
    package static let resources: Source = { namespace, state in
        let definitions: [ResourceDefinition] = try state.resourceDefinitions()
        guard !definitions.isEmpty else { return [] }
        let owned: [String: [OwnedApp]] = Dictionary(
            grouping: try state.ownedApps(namespace: namespace).map(\.app), by: \.ownerUid)
        return try definitions.flatMap { definition in
            try state.mapResources(of: definition.name, namespace: definition.scope == .cluster ? nil : namespace) {
                subject($0.resource, owning: owned[$0.resource.uid] ?? [], in: namespace)
            }
        }
    }

    private static func subject(_ resource: Resource, owning apps: [OwnedApp], in namespace: String) -> WhySubject {
        var subject = WhySubject(
            "resource", ObjectKey(namespace: namespace, name: resource.name), "", apps: apps.map(\.name))
        subject.object.namespace = resource.namespace
        subject.parts = subject.apps.map { .app($0) }
        let state: String =
            resource.deletedAt != nil
            ? "is being deleted" : resource.status == nil ? "has no status yet" : "has a status"
        subject.summary = "\(resource.title) \(state) and owns \(plural(apps.count, "app"))"
        if resource.deletedAt != nil, !resource.finalizers.isEmpty {
            // Finding `resource_finalizing`, `resource_not_ready`: a custom resource waits for its operator.
            subject.findings.append(
                Finding(
                    "resource_finalizing", subject.object,
                    "the deletion waits for the finalizers \(resource.finalizers.joined(separator: ", "))",
                    severity: .warning, fix: "check that the operator that handles them is running"))
        }
        // Other conditions, such as `Degraded`, are good when they are false.
        for condition in resource.status?["conditions"]?.array ?? [] where condition["status"]?.text == "False" {
            guard let type: String = condition["type"]?.text, ["Ready", "Available", "Synced"].contains(type) else {
                continue
            }
            let text: String = condition["message"]?.text ?? condition["reason"]?.text ?? "no reason was given"
            subject.findings.append(
                Finding(
                    "resource_not_ready", subject.object,
                    "its operator reports that \(type) is false: \(text.prefix(400))"))
        }
        return subject
    }
}
