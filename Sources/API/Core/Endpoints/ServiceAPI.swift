// SPDX-License-Identifier: Apache-2.0

/// The endpoints for the services of apps.
public enum ServiceAPI {
    public static let list = Endpoint<NoBody, ItemList<ServiceView>>(
        .get, "/v1/services", access: .read(.service), group: .apps, summary: "List services", query: ["app"])
    public static let get = Endpoint<NoBody, ServiceView>(
        .get, "/v1/services/{name}", access: .read(.service), group: .apps, summary: "Show a service", query: ["app"])
}
