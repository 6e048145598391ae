// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model

/// An installed chart with its history. It contains no secrets.
package struct HelmRelease: Hashable, Codable, Sendable {
    package enum Action: String, Hashable, Codable, Sendable, CaseIterable {
        case install, upgrade, rollback, uninstall
    }

    /// Helm's own states.
    package enum Status: String, Hashable, Codable, Sendable, CaseIterable {
        case deployed, superseded, failed, uninstalling, uninstalled
        case pendingInstall = "pending-install"
        case pendingUpgrade = "pending-upgrade"
        case pendingRollback = "pending-rollback"

        /// A deployed revision is `uninstalling` after an uninstall that did not finish.
        var isInstalled: Bool { self == .deployed || self == .uninstalling }
    }

    package struct Revision: Hashable, Codable, Sendable {
        package var revision: Int
        package var status: Status
        package var chart: HelmChart
        package var description: String
        package var updatedAt: Timestamp
        package var updatedBy: String
        /// A token that is limited to a namespace stored it.
        package var restricted: Bool
        package var sizeBytes: Int
        /// Set if the process that applied it was killed or stopped.
        package var interrupted: Action?
        /// These two are stored, and never sent.
        package var grant: StoredGrant?
        package var hasHooks: Bool?
    }

    /// The lock. It expires unless its holder renews it.
    package struct Operation: Hashable, Codable, Sendable {
        package var id: String
        package var action: Action
        package var by: String
        package var expiresAt: Timestamp
        /// The daemon applies the operation, and its client has gone.
        package var detached: Bool?
    }

    package var name: String
    package var namespace: String
    /// These five repeat the latest revision, as `helm list` shows it.
    package var revision: Int = 0
    package var status: Status = .pendingInstall
    package var chart: String = ""
    package var appVersion: String?
    package var updatedAt: Timestamp = Timestamp(milliseconds: 0)
    /// The oldest first.
    package var history: [Revision] = []
    package var objects: [HelmObject] = []
    /// Objects that the release created, but whose names now belong to objects of others. Never stored.
    package var replaced: [HelmObject]?
    /// A revision has had objects in another namespace.
    package var spansNamespaces: Bool = false
    package var operation: Operation?

    package init(_ key: ObjectKey) {
        name = key.name
        namespace = key.namespace
    }

    /// The revision that last succeeded, unless the release was uninstalled since.
    package var deployed: Revision? { history.last { $0.status.isInstalled } }

    /// The target of a rollback without a number: the last successful revision before the latest one.
    package var previous: Revision? {
        if status == .uninstalled { return history.last }
        return history.dropLast().last { $0.status.isInstalled || [.superseded, .uninstalled].contains($0.status) }
    }
}

package struct HelmChart: Hashable, Codable, Sendable {
    package var name: String
    package var version: String
    package var appVersion: String?

    package init(name: String, version: String, appVersion: String? = nil) {
        self.name = name
        self.version = version
        self.appVersion = appVersion
    }

    package var text: String { "\(name)-\(version)" }
}

/// An object of the cluster that a release created.
package struct HelmObject: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable {
        // In the order of deletion: an object comes before those that it uses, and policies guard apps to their end.
        case resource, route, autoscaler
        case verticalAutoscaler = "vertical-autoscaler"
        case schedule, job, app
        case externalService = "external-service"
        case networkPolicy = "network-policy"
        /// A namespace's default of `deny`, named `ingress` or `egress`.
        case networkDefault = "network-default"
        case config, secret
    }

    package var kind: Kind
    package var namespace: String
    /// `KIND/NAME` for a custom resource.
    package var name: String
    /// It stays when the release no longer has it.
    package var keep: Bool
    /// The permissions of the caller that listed it, with which it is deleted. The daemon sets them, and sends them only to a
    /// caller that has more.
    package var limits: CallerLimits?

    package init(_ kind: Kind, _ namespace: String, _ name: String, keep: Bool = false) {
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.keep = keep
    }

    package init?(id: String) {
        let parts = id.parts(between: "/", maxSplits: 2).map(String.init)
        guard parts.count == 3, let kind = Kind(rawValue: parts[0]) else { return nil }
        self.init(kind, parts[1], parts[2])
    }

    /// Identifies the object, whatever `keep` is.
    package var id: String { "\(kind.rawValue)/\(namespace)/\(name)" }
}

extension [HelmObject] {
    package func without(_ others: [HelmObject]) -> [HelmObject] {
        let ids: Set<String> = Set(others.map(\.id))
        return filter { !ids.contains($0.id) }
    }
}
