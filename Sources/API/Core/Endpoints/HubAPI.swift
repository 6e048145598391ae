// SPDX-License-Identifier: Apache-2.0

/// The endpoints for model hubs.
public enum HubAPI {
    // The node makes the request, and it can reach more hosts than the caller.
    /// The query `task:NAME` lists the models of a task.
    public static let search = Endpoint<HubSearchRequest, HubSearchView>(
        .post, "/v1/hub/search", access: .write(.volume), group: .data, summary: "Search for models on a hub")
    public static let model = Endpoint<HubModelRequest, HubModelView>(
        .post, "/v1/hub/model", access: .write(.volume), group: .data, summary: "Show a model on a hub")
    public static let refresh = Endpoint<HubRefreshRequest, ItemList<HubRefreshView>>(
        .post, "/v1/hub/refresh", access: .write(.volume), group: .data, summary: "Refresh the cached data of a hub")
    // These never contact a hub.
    public static let collections = Endpoint<NoBody, ItemList<HubCollectionView>>(
        .get, "/v1/hub/collections", access: .read(.volume), group: .data, summary: "List curated model collections")
    public static let cache = Endpoint<NoBody, HubCacheView>(
        .get, "/v1/hub/cache", access: .read(.volume), group: .data, summary: "List the cached models of hubs",
        query: ["q", "limit", "compatible_only"])
    public static let settings = Endpoint<NoBody, HubSettingsView>(
        .get, "/v1/hub/settings", access: .read(.volume), group: .data, summary: "Show the default model hub")
    public static let putSettings = Endpoint<HubSettingsRequest, HubSettingsView>(
        .put, "/v1/hub/settings", access: .write(.cluster), group: .data,
        summary: "Set the default model hub and its token")
    public static let deleteSettings = Endpoint<NoBody, NoBody>(
        .delete, "/v1/hub/settings", access: .write(.cluster), group: .data,
        summary: "Reset the default model hub and stop the periodic sync", statuses: [204])
}
