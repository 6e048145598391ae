// SPDX-License-Identifier: Apache-2.0

/// The endpoints for ingress and egress policies.
public enum NetworkPolicyAPI {
    public static let list = Endpoint<NoBody, ItemList<NetworkPolicyView>>(
        .get, "/v1/network-policies", access: .read(.policy), group: .network, summary: "List network policies")
    /// Gets 409 if a different network or egress policy has the name.
    public static let put = Endpoint<NetworkPolicyRequest, NetworkPolicyView>(
        .put, "/v1/network-policies/{name}", access: .write(.policy), group: .network,
        summary: "Create or update a network policy", statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/network-policies/{name}", access: .write(.policy), group: .network,
        summary: "Delete a network policy or an egress policy", statuses: [204])
    public static let listEgress = Endpoint<NoBody, ItemList<EgressPolicyView>>(
        .get, "/v1/egress-policies", access: .read(.policy), group: .network, summary: "List egress policies"
    )
    public static let putEgress = Endpoint<EgressPolicyRequest, EgressPolicyView>(
        .put, "/v1/egress-policies/{name}", access: .write(.policy), group: .network,
        summary: "Create or update an egress policy", statuses: [200, 201])
    public static let matrix = Endpoint<NoBody, NetworkMatrixView>(
        .get, "/v1/network-matrix", access: .read(.policy), group: .network,
        summary: "Show which connections the network policies allow")
    public static let putDefault = Endpoint<NetworkDefaultRequest, NetworkDefaultRequest>(
        .put, "/v1/network-default", access: .write(.policy), group: .network,
        summary: "Set the default for apps without a network policy")
}
