// SPDX-License-Identifier: Apache-2.0

/// The endpoints for API tokens and the caller's identity.
public enum TokenAPI {
    public static let list = Endpoint<NoBody, ItemList<APITokenView>>(
        .get, "/v1/tokens", access: .read(.token), group: .access, summary: "List API tokens")
    public static let create = Endpoint<APITokenRequest, APITokenView>(
        .post, "/v1/tokens", access: .write(.token), group: .access, summary: "Create an API token",
        isBodyOptional: true,
        statuses: [201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/tokens/{id}", access: .write(.token), group: .access, summary: "Revoke an API token",
        statuses: [204])
    public static let rotate = Endpoint<TokenRotateRequest, APITokenView>(
        .post, "/v1/tokens/{id}/rotate", access: .write(.token), group: .access,
        summary: "Replace the secret of an API token", isBodyOptional: true)
    // The new secret grants no more than the caller already has.
    /// Only for a token that rotates, or an admin's. A replaced secret gets 409.
    public static let renew = Endpoint<TokenRenewRequest, APITokenView>(
        .post, "/v1/whoami/renew", access: .read(.identity), group: .access,
        summary: "Renew the secret of the caller's token")
    public static let whoAmI = Endpoint<NoBody, IdentityView>(
        .get, "/v1/whoami", access: .read(.identity), group: .access, summary: "Show the identity of the caller",
        query: ["endpoints"])
    public static let canI = Endpoint<NoBody, PermissionView>(
        .get, "/v1/can-i", access: .read(.identity), group: .access,
        summary: "Check whether the caller may perform an action", query: ["verb", "kind", "namespace"],
        requiredQuery: ["verb", "kind"])
    // The link grants no more than the caller already has.
    public static let createPageLink = Endpoint<NoBody, PageLinkView>(
        .post, "/v1/page/links", access: .read(.identity), group: .access,
        summary: "Create a one-time login link for the web UI",
        query: ["public"], statuses: [201])
}
