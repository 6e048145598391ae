// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints that restore a cluster, or one app of it, from a cluster backup.
package enum ClusterRestoreAPI {
    /// Gets 403 for a wrong recovery code, and 409 if this cluster is not empty or the old one still runs.
    package static let start = Endpoint<ClusterRestoreRequest, ClusterRestoreView>(
        .post, "/v1/cluster/restores", access: .write(.snapshot), group: .cluster,
        summary: "Start or resume a restore from a cluster backup", statuses: [200, 202])
    package static let get = Endpoint<NoBody, ClusterRestoreView>(
        .get, "/v1/cluster/restores/{name}", access: .read(.snapshot), group: .cluster,
        summary: "Get the progress of a restore from a cluster backup")
}

package struct ClusterRestoreRequest: Hashable, Codable, Sendable {
    /// The target of `cluster backup`, and its code. With `app`, both default to those of this cluster.
    package var from: String?
    package var recoveryCode: Secret?
    /// The name of a secret of this cluster that has the target's keys, in the request's namespace.
    package var credentials: String?
    /// The target's keys, in the form of such a secret.
    package var keys: Secret?
    package var endpoint: String?
    package var region: String?
    /// The ID of a backup of the state, or its start. Nil selects the newest one.
    package var backup: String?
    /// Restores nothing that is newer.
    package var toTime: Timestamp?
    /// Restores only this app of the request's namespace: as a copy in `intoNamespace`, or else as it was before its deletion.
    package var app: String?
    package var intoNamespace: String?
    /// Restores although the old cluster seems to be running.
    package var force: Bool?
    /// Only checks the request, and returns the plan.
    package var dryRun: Bool?

    package init(from: String?, recoveryCode: Secret?) { (self.from, self.recoveryCode) = (from, recoveryCode) }
}

package struct ClusterRestoreView: Hashable, Codable, Sendable {
    package enum State: String, Codable, Sendable, CaseIterable { case planned, running, failed, done }

    /// A backup of the cluster's state.
    package struct Backup: Hashable, Codable, Sendable {
        package var id: String
        package var at: Timestamp

        package init(id: String, at: Timestamp) { (self.id, self.at) = (id, at) }
    }

    /// One thing that the restore brings back.
    package struct Item: Hashable, Codable, Sendable {
        package enum Kind: String, Codable, Sendable, CaseIterable { case image, volume, database, app }

        package enum State: String, Codable, Sendable, CaseIterable {
            case waiting, running, done, failed
            /// It was not restored, and nothing waits for it.
            case skipped
        }

        package var kind: Kind
        /// Nil for an image.
        package var namespace: String?
        package var name: String
        package var state: State = .waiting
        package var node: String?
        /// The bytes that were read so far.
        package var bytes: Int64?
        /// The restored data has every change up to this time.
        package var dataAt: Timestamp?
        /// Why it waits, has failed or was skipped, or what is unusual about its result.
        package var reason: Reason?
        /// True if `name` is a path on a node. Its kind is then `volume`, because older clients reject a new kind.
        package var hostPath: Bool?

        package init(kind: Kind, namespace: String?, name: String) {
            (self.kind, self.namespace, self.name) = (kind, namespace, name)
        }

        /// Its kind for people.
        package var noun: String { hostPath == true ? "host path" : kind.rawValue }

        /// Such as ``volume `shop/data` ``.
        package var title: String {
            if hostPath == true { return "\(noun) `\(name)`" }
            return "\(noun) `\(namespace.map { ObjectKey(namespace: $0, name: name).description } ?? name)`"
        }
    }

    /// An app with the times of its data.
    package struct App: Hashable, Codable, Sendable {
        package var namespace: String
        package var name: String
        package var state: Item.State
        package var reason: Reason?
        /// The times of its oldest and its newest volume or database. In a plan, that of a database is an estimate.
        package var oldestAt: Timestamp?
        package var newestAt: Timestamp?
        /// The time between them; nil if its data is of one moment.
        package var gapSeconds: Int64?
        /// The `to_time` that brings them together; nil if no time does.
        package var toTime: Timestamp?

        package init(_ item: Item) {
            (namespace, name, state, reason) = (item.namespace ?? "", item.name, item.state, item.reason)
        }
    }

    /// `cluster`, or `NAMESPACE.APP` for one app.
    package var name: String
    package var from: String
    package var state: State
    /// The backup that the state comes from.
    package var backup: Backup
    package var startedAt: Timestamp?
    package var finishedAt: Timestamp?
    package var items: [Item]
    package var apps: [App]?
    /// Whether this cluster has become the owner of the target, and backs up to it.
    package var ownsTarget: Bool = false
    /// A failure that concerns no item.
    package var reason: Reason?
    /// What the restore has changed or left out.
    package var notes: [String] = []
    /// In a plan: the newest backups of the state, newest first.
    package var backups: [Backup]?

    package init(name: String, from: String, state: State, backup: Backup, items: [Item]) {
        (self.name, self.from, self.state, self.backup, self.items) = (name, from, state, backup, items)
    }
}
