// SPDX-License-Identifier: Apache-2.0
package import Model

/// Asks the node that has the uploaded packages to run a whole upgrade.
package struct UpgradeRequest: Codable, Hashable, Sendable {
    /// The checksums of the uploads; one package for each architecture.
    package var packages: [String]
    /// How long a new daemon may take to become healthy; 30 seconds if nil.
    package var timeoutMilliseconds: Int64?
    /// Only tests the packages on every node.
    package var dryRun: Bool?
}

/// A package that waits on a node for an `UpgradeRequest`.
package struct UpgradeUpload: Codable, Hashable, Sendable {
    package var sha256: String

    package init(sha256: String) { self.sha256 = sha256 }
}

/// An upgrade that a node runs.
package struct UpgradeProgress: Codable, Hashable, Sendable {
    package enum State: String, Codable, CaseIterable, Sendable { case running, done, failed, cancelled }

    package var node: String
    package var dryRun: Bool
    package var startedAt: Timestamp
    package var state: State = .running
    /// The newest steps and warnings, oldest first.
    package var notes: [String] = []
    package var error: String?
    package var hint: String?
    package var result: UpgradeResult?

    package init(node: String, dryRun: Bool, startedAt: Timestamp) {
        (self.node, self.dryRun, self.startedAt) = (node, dryRun, startedAt)
    }
}

/// The outcome of an upgrade, and the output of `cluster upgrade`.
package struct UpgradeResult: Codable, Hashable, Sendable {
    package struct Node: Codable, Hashable, Sendable {
        package enum Status: String, Codable, CaseIterable, Sendable { case planned, upgraded, unchanged }

        package var name: String
        package var previousVersion: String
        package var version: String
        package var status: Status
    }

    package var dryRun: Bool
    package var featureLevel: Int
    /// The snapshot's path on the node that the client talks to.
    package var snapshot: String?
    /// In the order of the upgrade.
    package var nodes: [Node]

    /// Moves the named nodes to the end, in this order.
    func marking(_ names: [String], as status: Node.Status) -> UpgradeResult {
        var result: UpgradeResult = self
        result.nodes = nodes.filter { !names.contains($0.name) }
        for case var node? in names.map({ name in nodes.first { $0.name == name } }) {
            node.status = status
            result.nodes.append(node)
        }
        return result
    }
}
