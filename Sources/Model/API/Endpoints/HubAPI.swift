// SPDX-License-Identifier: Apache-2.0

/// The endpoints for model hubs.
public enum HubAPI {
    // The node makes the request, and it can reach more hosts than the caller.
    public static let search = Endpoint<HubSearchRequest, HubSearchView>(
        .post, "/v1/hub/search", access: .write(.volume), group: .data, summary: "Search for models on a hub")
    public static let model = Endpoint<HubModelRequest, HubModelView>(
        .post, "/v1/hub/model", access: .write(.volume), group: .data, summary: "Show a model on a hub")
    public static let refresh = Endpoint<HubRefreshRequest, ItemList<HubRefreshView>>(
        .post, "/v1/hub/refresh", access: .write(.volume), group: .data, summary: "Refresh the cached data of a hub")
}
