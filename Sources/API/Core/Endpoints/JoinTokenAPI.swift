// SPDX-License-Identifier: Apache-2.0

/// The endpoints for join tokens.
public enum JoinTokenAPI {
    public static let list = Endpoint<NoBody, ItemList<JoinTokenView>>(
        .get, "/v1/cluster/tokens", access: .read(.membership), group: .cluster, summary: "List join tokens")
    public static let create = Endpoint<JoinTokenRequest, JoinTokenView>(
        .post, "/v1/cluster/tokens", access: .write(.membership), group: .cluster, summary: "Create a join token",
        isBodyOptional: true, statuses: [201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/cluster/tokens/{id}", access: .write(.membership), group: .cluster,
        summary: "Revoke a join token", statuses: [204])
    public static let rotateOnly = Endpoint<NoBody, JoinTokenView>(
        .post, "/v1/cluster/tokens/rotate", access: .write(.membership), group: .cluster,
        summary: "Rotate the join token, if there is only one", statuses: [201])
    public static let rotate = Endpoint<NoBody, JoinTokenView>(
        .post, "/v1/cluster/tokens/{id}/rotate", access: .write(.membership), group: .cluster,
        summary: "Rotate a join token", statuses: [201])
}
