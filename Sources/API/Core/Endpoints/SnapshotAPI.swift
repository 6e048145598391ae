// SPDX-License-Identifier: Apache-2.0

/// The endpoints for snapshots and backups of the cluster state.
public enum SnapshotAPI {
    public static let list = Endpoint<NoBody, ItemList<SnapshotView>>(
        .get, "/v1/snapshots", access: .read(.snapshot), group: .cluster, summary: "List snapshots of the cluster state"
    )
    /// A node keeps two manual snapshots, and seven daily ones.
    public static let create = Endpoint<NoBody, SnapshotView>(
        .post, "/v1/snapshots", access: .write(.snapshot), group: .cluster,
        summary: "Take a snapshot of the cluster state",
        statuses: [201])
    /// Needs free disk space of twice the state's size, and no leader with `consistency=local`. The reply ends with its
    /// SHA-256.
    public static let backup = Endpoint<NoBody, RawBody>(
        .post, "/v1/backup", access: .write(.snapshot), group: .cluster, summary: "Back up the cluster",
        query: ["consistency"], replyType: "application/octet-stream")
}
