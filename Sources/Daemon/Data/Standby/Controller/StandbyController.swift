// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
package import Model
package import Replication
internal import StandbyPlan
package import Store

/// Chooses the nodes of standbys, and starts or cancels failovers. `StandbyService` keeps the leases and the copies.
///
/// The key is a namespace, because its services decide which volumes form a group.
package struct StandbyController: Controller {
    package static let name: String = "standbys"
    /// The plan depends on nodes, services, free capacity and the time, so it is polled.
    private static let interval: Duration = .seconds(1)
    /// A standby node that is down for this long is replaced. A shorter outage is not worth a full copy.
    private static let absenceMilliseconds: Int64 = 120_000

    private let core: CoreOwner

    package init(core: CoreOwner) { self.core = core }

    /// The backoff does not grow, because it would delay a failover. Few workers leave the state's readers to the leases.
    package var limits: WorkLimits {
        WorkLimits(workers: 4, workersPerNamespace: 1, pause: Self.interval, backoff: Self.interval...Self.interval)
    }

    package func allKeys(in state: StateView) throws -> [String] { try state.volumesWithStandbys().map(\.namespace) }

    package func keys(for touched: Touched, in state: StateView) -> [String] {
        touched.keys(StandbyRecord.records).map(\.namespace)
    }

    package func subject(of namespace: String) -> ControllerSubject { .namespace(namespace) }
    package func makeMemory() -> [NodeID: Int64] { [:] }

    package func reconcile(_ namespace: String, _ downSince: inout [NodeID: Int64], as leader: Authority) async throws
        -> NextRun
    {
        let now = Clock.monotonic()
        let down = try await core.state.read { try $0.nodes() }.filter { $0.liveness == .down }
        downSince = Dictionary(uniqueKeysWithValues: down.map { ($0.id, downSince[$0.id] ?? now) })
        let absent = Set(downSince.filter { now - $0.value > Self.absenceMilliseconds }.keys)
        let plans: [Result<ChangeRecords?, any Error>] = try await core.state.read { view in
            try StandbyGroup.all(view, in: namespace).map { group in
                Result { try group.planned(view, absent: absent, now: Clock.now()) }
            }
        }
        if plans.isEmpty { return .done }
        // A rejected change must not hold up the failover of another group.
        var failure: (any Error)?
        for plan in plans where !Task.isCancelled {
            do {
                if let change = try plan.get() { try await core.propose(standbys: change, as: leader) }
            } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
        return .after(Self.interval)
    }
}

extension CoreOwner {
    /// Drops a change whose records were written meanwhile. The caller's next round decides again.
    func propose(standbys change: ChangeRecords, as authority: Authority) async throws {
        do {
            try await propose(.changeRecords(change), as: authority, deadline: .seconds(3))
        } catch  where error.hasCode(.preconditionFailed) {
            return
        }
    }
}
