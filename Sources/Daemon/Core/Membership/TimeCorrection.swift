// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
package import Logging
internal import Model
package import Replication
package import Store

/// Repairs the stored times once the cluster's time has gone back.
package struct TimeCorrection: Controller {
    package static let name: String = "time_correction"
    /// The clocks of two nodes may each be a minute off.
    private static let aheadMillisecondsMax: Int64 = 300_000

    private let core: CoreOwner
    private let log: Logger

    package init(core: CoreOwner, log: Logger) { (self.core, self.log) = (core, log) }

    package func allKeys(in state: StateView) -> [WholeCluster] { [WholeCluster()] }

    /// A clock changes without a write.
    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] { [] }

    package func makeMemory() -> Bool { false }

    package func reconcile(_: WholeCluster, _ wasAhead: inout Bool, as leader: Authority) async throws -> NextRun {
        let meta: MetaRow = try await core.state.read { try $0.meta() }
        let isAhead: Bool = meta.level == .newest && meta.logTime - Clock.now() > Self.aheadMillisecondsMax
        // It takes two runs, because a new leader first compares its own time with that of the voters.
        if isAhead, wasAhead {
            try await core.propose(.correctTime, as: leader, deadline: .seconds(10))
            log.notice("corrected the stored times, which were in the future")
        }
        wasAhead = isAhead
        return .after(.seconds(10))
    }
}
