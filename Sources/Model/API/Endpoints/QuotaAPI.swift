// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for namespace quotas.
public enum QuotaAPI {
    public static let list = Endpoint<NoBody, ItemList<QuotaView>>(
        .get, "/v1/quotas", access: .read(.quota), group: .network, summary: "List quotas of namespaces")
    public static let get = Endpoint<NoBody, QuotaView>(
        .get, "/v1/quotas/{name}", access: .read(.quota), group: .network,
        summary: "Show what a namespace has and may have")
    public static let put = Endpoint<NamespaceQuota, QuotaView>(
        .put, "/v1/quotas/{name}", access: .write(.quota), group: .network,
        summary: "Say how much a namespace may have", statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/quotas/{name}", access: .write(.quota), group: .network,
        summary: "Let a namespace have as much as there is", statuses: [204])
}
