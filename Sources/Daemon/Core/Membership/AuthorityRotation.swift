// SPDX-License-Identifier: Apache-2.0
package import Control
package import Logging
internal import Model
internal import Orchestrator
internal import Raft
package import Replication
package import Store

/// Continues a rotation of the cluster's certificate authority, also one that an earlier leader started.
package struct AuthorityRotation: Controller {
    package static let name: String = "ca_rotation"

    private let core: CoreOwner
    private let log: Logger

    package init(core: CoreOwner, log: Logger) {
        self.core = core
        self.log = log
    }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try Self.step(in: state) == nil ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        let isConcerned = touched.changes.contains { change in
            if case .changeAuthority = change { true } else if case .changeCertificates = change { true } else { false }
        }
        // The rotation may be waiting for a node that has been removed.
        return isConcerned || touched.nodes ? [WholeCluster()] : []
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        guard let change = try await core.state.read({ try Self.step(in: $0) }) else { return .done }
        try await core.propose(.changeAuthority(change), as: leader, deadline: .seconds(2))
        switch change {
        case .issue(let id):
            log.notice("certificates are now issued by the new certificate authority", metadata: ["authority": "\(id)"])
        case .drop(let id):
            log.notice("the old certificate authority is no longer trusted", metadata: ["authority": "\(id)"])
        case .add: break
        }
        return .done
    }

    private static func step(in state: StateView) throws -> AuthorityChange? {
        AuthorityExchange(
            nodes: try state.nodes().map(\.id), authorities: try state.authorities(),
            certificates: try state.certificates()
        ).next
    }
}
