// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import Model

extension EditableObject {
    /// Each object with a PUT or PATCH has one entry here. Apps, configs and custom resources check their own versions.
    static let all: [EditableObject] = apps + data + network + cluster

    private static let apps: [EditableObject] = [
        EditableObject(
            "/v1/apps/{name}/autoscale",
            settings: [
                "service", "min", "max", "cpu_percent", "memory_percent", "requests_per_second", "command",
                "command_service", "per_replica", "idle_milliseconds",
            ].map { "items.\($0)" }, presence: "items"),
        EditableObject("/v1/apps/{name}/autosize", settings: ["items.service", "items.rule"], presence: "items"),
        EditableObject("/v1/apps/{name}/source", settings: ["settings"], hasHiddenSettings: true),
        EditableObject("/v1/crons/{name}", acceptsVersion: true),
        EditableObject(
            "/v1/secrets/{name}", settings: ["version", "source.kind", "source.url", "source.field", "source.refresh"],
            hasHiddenSettings: true, acceptsVersion: true,
            otherWrites: ["PUT /v1/secrets/{name}/source", "DELETE /v1/secrets/{name}/source"]),
        EditableObject(
            "/v1/registries/{name...}", settings: [], nameField: "registry",
            key: { request in
                let scoped: ScopedName = ScopedName(try Problem.at("name", RegistryName.named(request.name)))
                let owner: String? = try scoped.owner ?? request.imageOwner()
                return ObjectKey(namespace: owner ?? "", name: scoped.name)
            }),
        EditableObject("/v1/admission-policies/{name}"),
        EditableObject("/v1/image-scanner"),
        EditableObject("/v1/hub/settings", hasHiddenSettings: true, presence: "is_configured"),
    ]

    private static let data: [EditableObject] = [
        EditableObject("/v1/volumes/{name}", settings: ["created_at"]),
        EditableObject("/v1/volumes/{name}/backups", settings: ["rule", "schedules.rule"], presence: "rule"),
        EditableObject("/v1/volumes/{name}/standby", settings: ["rule"]),
        EditableObject(
            "/v1/databases/{name}", settings: ["image", "replicas", "synchronous", "backup"],
            otherWrites: ["POST /v1/databases/{name}/backup"]),
        EditableObject("/v1/cluster/backup", settings: ["rule"], hasHiddenSettings: true),
    ]

    private static let network: [EditableObject] = [
        EditableObject(
            "/v1/routes/{name...}", settings: [],
            key: { ObjectKey(namespace: "", name: try Problem.at("name", WebAddress($0.name)).description) }),
        EditableObject("/v1/route-fronts"),
        EditableObject("/v1/certificate-authority", settings: ["acme"], presence: "acme"),
        EditableObject("/v1/network-policies/{name}", settings: []),
        EditableObject("/v1/egress-policies/{name}", settings: []),
        EditableObject("/v1/external-services/{name}", settings: []),
    ]

    private static let cluster: [EditableObject] = [
        EditableObject("/v1/cluster"),
        EditableObject("/v1/cluster/discovery", settings: ["mdns", "metadata", "nodes.metadata"]),
        EditableObject("/v1/nodes/{id}", settings: ["labels", "taints", "availability"], hasHiddenSettings: true),
        EditableObject("/v1/quotas/{name}", settings: ["limits"], presence: "limits", nameField: "namespace"),
        EditableObject("/v1/alert-rules/{name}"),
        EditableObject("/v1/notify/{name}", hasHiddenSettings: true),
        EditableObject("/v1/log-targets/{name}", hasHiddenSettings: true),
        EditableObject("/v1/oidc/provider", hasHiddenSettings: true),
        EditableObject("/v1/oidc/trust-rules/{name}"),
        EditableObject("/v1/fleet", hasHiddenSettings: true, presence: "url"),
    ]
}
