// SPDX-License-Identifier: Apache-2.0

/// The endpoints for the cluster's settings and membership.
public enum ClusterAPI {
    public static let get = Endpoint<NoBody, ClusterView>(
        .get, "/v1/cluster", access: .read(.cluster), group: .cluster, summary: "Show the cluster")
    public static let patch = Endpoint<ClusterPatch, ClusterView>(
        .patch, "/v1/cluster", access: .write(.cluster), group: .cluster, summary: "Change the cluster settings")
    public static let initialize = Endpoint<ClusterInitRequest, ClusterInitView>(
        .post, "/v1/cluster/init", access: .write(.membership), group: .cluster,
        summary: "Initialize a cluster that other nodes can join",
        isBodyOptional: true)
    /// Takes effect shortly after the reply, as do a leave and a change of address.
    public static let join = Endpoint<ClusterJoinRequest, ClusterJoinView>(
        .post, "/v1/cluster/join", access: .write(.membership), group: .cluster, summary: "Join a cluster")
    public static let checkJoin = Endpoint<ClusterJoinRequest, ClusterJoinCheckView>(
        .post, "/v1/cluster/join/check", access: .write(.membership), group: .cluster,
        summary: "Check whether this node can join a cluster")
    public static let leave = Endpoint<NoBody, NoBody>(
        .post, "/v1/cluster/leave", access: .write(.membership), group: .cluster, summary: "Leave the cluster",
        statuses: [204])
    public static let address = Endpoint<NoBody, NodeAddressView>(
        .get, "/v1/cluster/address", access: .read(.cluster), group: .cluster, summary: "Show this node's address")
    public static let setAddress = Endpoint<NodeAddressRequest, NodeAddressView>(
        .put, "/v1/cluster/address", access: .write(.membership), group: .cluster,
        summary: "Change this node's address")
    public static let transferLeader = Endpoint<TransferLeaderRequest, LeaderView>(
        .post, "/v1/cluster/transfer-leader", access: .write(.membership), group: .cluster,
        summary: "Transfer leadership to another node", isBodyOptional: true)
}
