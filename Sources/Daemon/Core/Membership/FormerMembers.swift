// SPDX-License-Identifier: Apache-2.0
package import Control
package import Logging
internal import Model
internal import Raft
package import Replication
package import Store

/// After a recovery, gives new member ids to the members of the old cluster, so that they may come back as observers.
package struct FormerMembers: Controller {
    package static let name: String = "former_members"

    private let core: CoreOwner
    private let log: Logger

    package init(core: CoreOwner, log: Logger) {
        self.core = core
        self.log = log
    }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.meta().previousClusterID.isEmpty ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        let isSucceeded = touched.changes.contains { if case .succeedCluster = $0 { true } else { false } }
        return touched.nodes || isSucceeded ? try allKeys(in: state) : []
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        let (meta, nodes) = try await core.state.read { (try $0.meta(), try $0.nodes()) }
        for node in nodes
        where node.member != core.member && meta.configuration.membership.removed.contains(node.member) {
            try await core.propose(.giveMember(NodeChange(node: node.id)), as: leader, deadline: .seconds(2))
            log.notice("a node of the previous cluster can now rejoin", metadata: ["node": "\(node.name)"])
        }
        return .done
    }
}
