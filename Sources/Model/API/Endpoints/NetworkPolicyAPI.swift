// SPDX-License-Identifier: Apache-2.0

/// The endpoints for ingress and egress policies.
public enum NetworkPolicyAPI {
    public static let list = Endpoint<NoBody, ItemList<NetworkPolicyView>>(
        .get, "/v1/network-policies", access: .read(.policy), group: .network, summary: "List network policies")
    public static let put = Endpoint<NetworkPolicyRequest, NetworkPolicyView>(
        .put, "/v1/network-policies/{name}", access: .write(.policy), group: .network,
        summary: "Say who may call an app", statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/network-policies/{name}", access: .write(.policy), group: .network,
        summary: "Take a network policy away, of either kind", statuses: [204])
    public static let listEgress = Endpoint<NoBody, ItemList<EgressPolicyView>>(
        .get, "/v1/egress-policies", access: .read(.policy), group: .network, summary: "List policies for calls of apps"
    )
    public static let putEgress = Endpoint<EgressPolicyRequest, EgressPolicyView>(
        .put, "/v1/egress-policies/{name}", access: .write(.policy), group: .network,
        summary: "Say whom an app may call", statuses: [200, 201])
    public static let matrix = Endpoint<NoBody, NetworkMatrixView>(
        .get, "/v1/network-matrix", access: .read(.policy), group: .network, summary: "Show who may call whom")
    public static let putDefault = Endpoint<NetworkDefaultRequest, NetworkDefaultRequest>(
        .put, "/v1/network-default", access: .write(.policy), group: .network,
        summary: "Say what holds for apps that no policy names")
}
