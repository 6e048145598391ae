// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for configs.
public enum ConfigAPI {
    public static let list = Endpoint<NoBody, ItemList<ConfigView>>(
        .get, "/v1/configs", access: .read(.config), group: .data, summary: "List configs", query: ["prefix"])
    public static let get = Endpoint<NoBody, ConfigView>(
        .get, "/v1/configs/{name...}", access: .read(.config), group: .data, summary: "Show a config")
    /// If it updates apps, `Location` names the first operation.
    public static let put = Endpoint<PutConfigRequest, ConfigView>(
        .put, "/v1/configs/{name...}", access: .write(.config), group: .data, summary: "Create or update a config")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/configs/{name...}", access: .write(.config), group: .data, summary: "Delete a config",
        statuses: [204])
}
