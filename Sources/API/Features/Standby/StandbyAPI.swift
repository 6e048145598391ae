// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for standby copies of volumes.
package enum StandbyAPI {
    package static let list = Endpoint<NoBody, ItemList<StandbyView>>(
        .get, "/v1/standbys", access: .read(.volume), group: .data, summary: "List the standbys of volumes")
    package static let get = Endpoint<NoBody, StandbyView>(
        .get, "/v1/volumes/{name}/standby", access: .read(.volume), group: .data,
        summary: "Show the standby of a volume")
    package static let put = Endpoint<StandbyRule, StandbyView>(
        .put, "/v1/volumes/{name}/standby", access: .write(.volume), group: .data,
        summary: "Keep a standby copy of a volume on another node")
    /// Gets 409 while its copy may be the only one.
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/volumes/{name}/standby", access: .write(.volume), group: .data,
        summary: "Turn off the standby of a volume", statuses: [204])
    package static let sync = Endpoint<NoBody, StandbyView>(
        .post, "/v1/volumes/{name}/standby/sync", access: .write(.volume), group: .data,
        summary: "Update the standby copy of a volume now", statuses: [202])
    /// Gets 409 if the volume's node is up, or if no copy is available.
    package static let failover = Endpoint<NoBody, StandbyView>(
        .post, "/v1/volumes/{name}/failover", access: .write(.volume), group: .data,
        summary: "Replace a lost volume with its standby copy", statuses: [202])
}

package struct StandbyView: Hashable, Codable, Sendable {
    package var volume: String
    package var namespace: String
    /// The volume's own rule, unless `inherited`. `status` has the values in force for the whole group.
    package var rule: StandbyRule
    /// The volume has no rule. It is copied because a task mounts it beside a volume that has one.
    package var inherited: Bool = false
    /// All volumes that are copied at the same instant, sorted.
    package var group: [String] = []
    /// The volume's node.
    package var source: String?
    /// The node that gets the next copy.
    package var target: String?
    package var status: StandbyStatus
    /// A first or requested copy has neither finished nor failed yet.
    package var syncing: Bool = false
    /// Why the last copy or failover failed, or why no copy can start.
    package var failure: Reason?
    package var lastSync: StandbySync?
    package var lastFailover: StandbyFailover?

    package init(volume: ObjectKey, rule: StandbyRule, status: StandbyStatus) {
        self.volume = volume.name
        namespace = volume.namespace
        self.rule = rule
        self.status = status
    }
}

/// The cost of one copy of a group of volumes.
package struct StandbySync: Hashable, Codable, Sendable {
    package enum Method: String, Hashable, Codable, Sendable, CaseIterable { case unchanged, freeze, reflink }

    package var method: Method = .unchanged
    package var sentBytes: Int64 = 0
    package var frozenMilliseconds: Int64 = 0
    package var durationMilliseconds: Int64 = 0

    package init() {}
}

package struct StandbyFailover: Hashable, Codable, Sendable {
    package var at: Timestamp
    /// The node that was lost.
    package var from: String
    /// Later writes are only in the old copy on that node.
    package var copiedAt: Timestamp

    package init(at: Timestamp, from: String, copiedAt: Timestamp) {
        self.at = at
        self.from = from
        self.copiedAt = copiedAt
    }
}
