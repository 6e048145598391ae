// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for nodes and rebalancing.
public enum NodeAPI {
    public static let list = Endpoint<NoBody, ItemList<NodeView>>(
        .get, "/v1/nodes", access: .read(.node), group: .cluster, summary: "List nodes")
    public static let get = Endpoint<NoBody, NodeView>(
        .get, "/v1/nodes/{id}", access: .read(.node), group: .cluster, summary: "Show a node")
    public static let patch = Endpoint<NodePatch, NodeView>(
        .patch, "/v1/nodes/{id}", access: .write(.node), group: .cluster, summary: "Change the settings of a node")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/nodes/{id}", access: .write(.membership), group: .cluster, summary: "Remove a node permanently",
        statuses: [204])
    public static let planRebalance = Endpoint<NoBody, RebalanceView>(
        .get, "/v1/rebalance", access: .read(.node), group: .cluster,
        summary: "Show which tasks a rebalance would move",
        query: ["app", "namespace"])
    public static let rebalance = Endpoint<NoBody, RebalanceView>(
        .post, "/v1/rebalance", access: .write(.node), group: .cluster, summary: "Rebalance tasks across nodes",
        query: ["app", "namespace"], statuses: [200, 202])
}
