// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for secrets.
public enum SecretAPI {
    public static let list = Endpoint<NoBody, ItemList<SecretView>>(
        .get, "/v1/secrets", access: .read(.secret), group: .data, summary: "List secrets without their values")
    public static let get = Endpoint<NoBody, SecretView>(
        .get, "/v1/secrets/{name}", access: .read(.secret), group: .data, summary: "Show a secret without its value"
    )
    public static let put = Endpoint<PutSecretRequest, SecretView>(
        .put, "/v1/secrets/{name}", access: .write(.secret), group: .data, summary: "Create or update a secret",
        statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/secrets/{name}", access: .write(.secret), group: .data, summary: "Delete a secret",
        statuses: [204])
}
