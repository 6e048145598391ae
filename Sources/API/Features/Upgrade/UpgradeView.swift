// SPDX-License-Identifier: Apache-2.0

package struct UpgradeView: Codable, Hashable, Sendable {
    package struct Node: Codable, Hashable, Sendable {
        package var name: String
        package var version: String
        /// `ready`, `suspect` or `down`.
        package var state: String
        package var isVoter: Bool
        /// Nil if the node does not respond or is too old.
        package var report: UpgradeReport?

        package init(name: String, version: String, state: String, isVoter: Bool, report: UpgradeReport?) {
            self.name = name
            self.version = version
            self.state = state
            self.isVoter = isVoter
            self.report = report
        }
    }

    package var leader: String?
    package var featureLevel: Int
    /// Sorted by name.
    package var nodes: [Node]
    /// The latest upgrade that a node has run. An upgrade that the CLI runs does not appear here.
    package var run: UpgradeProgress?

    package init(leader: String?, featureLevel: Int, nodes: [Node]) {
        self.leader = leader
        self.featureLevel = featureLevel
        self.nodes = nodes
    }
}

/// A node's own account of its part in an upgrade.
package struct UpgradeReport: Codable, Hashable, Sendable {
    package enum Phase: String, Codable, CaseIterable, Sendable { case idle, preparing, restarting }

    package var architecture: String
    /// Whether dpkg owns the node's programs.
    package var needsDeb: Bool
    /// The highest feature level that the running daemon supports.
    package var newestLevel: Int
    package var phase: Phase = .idle
    /// Why the node is not healthy.
    package var fault: String?
    /// The checksum of the package that the running daemon came from, if an upgrade installed it.
    package var installed: String?
    /// Why the node rolled back.
    package var failure: String?
    /// The time since the lock was renewed; nil without a lock.
    package var lockIdleMilliseconds: Int64?
    /// Changes with each renewal of the lock.
    package var lockRenewals: Int = 0

    package init(architecture: String, needsDeb: Bool, newestLevel: Int) {
        self.architecture = architecture
        self.needsDeb = needsDeb
        self.newestLevel = newestLevel
    }
}
