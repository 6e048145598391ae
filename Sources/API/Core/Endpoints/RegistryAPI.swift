// SPDX-License-Identifier: Apache-2.0

/// The endpoints for registry logins.
public enum RegistryAPI {
    public static let list = Endpoint<NoBody, ItemList<RegistryLoginView>>(
        .get, "/v1/registries", access: .read(.login), group: .images, summary: "List registry logins",
        query: ["owner"])
    public static let put = Endpoint<RegistryLoginRequest, RegistryLoginView>(
        .put, "/v1/registries/{name...}", access: .write(.login), group: .images, summary: "Log in to a registry",
        query: ["owner"])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/registries/{name...}", access: .write(.login), group: .images, summary: "Log out of a registry",
        query: ["owner"], statuses: [204])
}
