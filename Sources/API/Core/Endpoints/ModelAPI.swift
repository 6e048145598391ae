// SPDX-License-Identifier: Apache-2.0

/// The endpoints for served models.
public enum ModelAPI {
    public static let list = Endpoint<NoBody, ItemList<ServedModelView>>(
        .get, "/v1/models", access: .read(.app), group: .models, summary: "List served models")
    // A check changes nothing, so it requires only read access.
    public static let check = Endpoint<ServedModelCheckRequest, ServedModelReport>(
        .post, "/v1/models/check", access: .read(.app), group: .models,
        summary: "Validate a model definition", query: ["strict"])
    public static let schema = Endpoint<NoBody, RawBody>(
        .get, "/v1/schema/model", access: .public, group: .models,
        summary: "Get the JSON Schema of a model definition", replyType: "application/schema+json")
}
