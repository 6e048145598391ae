// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for namespace quotas.
public enum QuotaAPI {
    public static let list = Endpoint<NoBody, ItemList<QuotaView>>(
        .get, "/v1/quotas", access: .read(.quota), group: .network, summary: "List namespace quotas")
    public static let get = Endpoint<NoBody, QuotaView>(
        .get, "/v1/quotas/{name}", access: .read(.quota), group: .network,
        summary: "Show the quota and usage of a namespace")
    /// Replaces the whole quota. An absent limit is unlimited, or has its default.
    public static let put = Endpoint<NamespaceQuota, QuotaView>(
        .put, "/v1/quotas/{name}", access: .write(.quota), group: .network,
        summary: "Set the quota of a namespace", statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/quotas/{name}", access: .write(.quota), group: .network,
        summary: "Delete the quota of a namespace", statuses: [204])
}
