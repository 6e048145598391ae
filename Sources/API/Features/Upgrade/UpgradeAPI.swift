// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoints of a rolling upgrade. A client asks a node to `run` it, or calls the steps in the order of `UpgradeSequence`.
package enum UpgradeAPI {
    package static let addPackage = Endpoint<RawBody, UpgradeUpload>(
        .post, "/v1/cluster/upgrade/packages", access: .write(.membership), group: .cluster,
        summary: "Upload a package for an upgrade that this node will run", query: ["sha256"],
        bodyType: "application/x-tar", statuses: [201])
    /// Send it to the node that has the uploads. That node performs the other steps.
    package static let run = Endpoint<UpgradeRequest, UpgradeProgress>(
        .post, "/v1/cluster/upgrade", access: .write(.membership), group: .cluster,
        summary: "Upgrade all nodes with the uploaded packages", statuses: [202])
    /// A node that is restarting still finishes or rolls back.
    package static let cancel = Endpoint<NoBody, NoBody>(
        .delete, "/v1/cluster/upgrade", access: .write(.membership), group: .cluster,
        summary: "Stop the upgrade that a node runs", statuses: [204])
    package static let status = Endpoint<NoBody, UpgradeView>(
        .get, "/v1/cluster/upgrade", access: .read(.membership), group: .cluster,
        summary: "Show the upgrade status of every node")
    package static let begin = Endpoint<UpgradeLock, NoBody>(
        .post, "/v1/cluster/upgrade/begin", access: .write(.membership), group: .cluster,
        summary: "Lock all nodes for an upgrade", statuses: [204])
    package static let renew = Endpoint<UpgradeLock, NoBody>(
        .post, "/v1/cluster/upgrade/renew", access: .write(.membership), group: .cluster,
        summary: "Renew the lock of an upgrade", statuses: [204])
    package static let upload = Endpoint<RawBody, UpgradePackage>(
        .post, "/v1/cluster/upgrade/upload", access: .write(.membership), group: .cluster,
        summary: "Upload a package for an upgrade", query: ["lock", "sha256"], requiredQuery: ["lock", "sha256"],
        bodyType: "application/x-tar")
    package static let prepare = Endpoint<NodeUpgradeRequest, UpgradePackage>(
        .post, "/v1/nodes/{name}/prepare-upgrade", access: .write(.membership), group: .nodes,
        summary: "Copy an uploaded package to a node and test it there")
    package static let start = Endpoint<NodeUpgradeRequest, NoBody>(
        .post, "/v1/nodes/{name}/upgrade", access: .write(.membership), group: .nodes,
        summary: "Restart a node with a prepared package", statuses: [202])
    package static let end = Endpoint<UpgradeLock, NoBody>(
        .post, "/v1/cluster/upgrade/end", access: .write(.membership), group: .cluster,
        summary: "Release the lock of an upgrade and delete its files", statuses: [204])
}

/// Keeps other upgrades out. Each node stores it in a file, so it needs no feature level.
package struct UpgradeLock: Codable, Hashable, Sendable {
    package static let timeoutRange: ClosedRange<Int64> = 1_000...600_000
    /// Another upgrade may take over a lock that was not renewed for this long.
    package static let staleMilliseconds: Int64 = 5_000

    /// Chosen by the client.
    package var id: String
    /// How long a new daemon may take to become healthy.
    package var timeoutMilliseconds: Int64

    package init(id: String, timeoutMilliseconds: Int64) {
        self.id = id
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    /// How long a node may be silent: it stops, tries the new daemon, and starts the old one again.
    package var silenceMilliseconds: Int64 { timeoutMilliseconds + 20_000 }
}

package struct NodeUpgradeRequest: Codable, Hashable, Sendable {
    /// The ID of the lock.
    package var lock: String
    package var sha256: String

    package init(lock: String, sha256: String) {
        self.lock = lock
        self.sha256 = sha256
    }
}

package struct UpgradePackage: Codable, Hashable, Sendable {
    package enum Format: String, Codable, CaseIterable, Sendable { case deb, archive }

    package static let bytesMax: Int64 = 1 << 30
    package static let countMax: Int = 4

    package var sha256: String
    package var format: Format
    /// Nil until the daemon has run, if the package does not declare it.
    package var version: String?
    /// Nil if neither the package nor its programs declare one.
    package var architecture: String?
    /// Why the package's daemon failed its test on the node.
    package var failure: String?

    package init(sha256: String, format: Format, version: String?, architecture: String?) {
        self.sha256 = sha256
        self.format = format
        self.version = version
        self.architecture = architecture
    }
}
