// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
internal import Orchestrator
internal import Replication
internal import Store

/// Raises and ends the alert of a volume that cannot be copied at one instant.
struct SnapshotAlerts: Sendable {
    let core: CoreOwner
    let state: StateMachine
    let log: Logger

    /// - Parameter failure: nil after a good copy.
    func record(_ failure: Problem?, of key: ObjectKey) async {
        // The cluster's backup has its own alert for host directories.
        guard !key.isHostDirectory else { return }
        let records: RecordType<ObjectKey, SnapshotFailure> = SnapshotFailure.records
        do {
            let isRaised: Bool = try await state.read { try $0.get(records, key) != nil }
            guard isRaised || failure != nil else { return }
            let item: ChangeRecords.Item? = try failure.map {
                try records.put(key, SnapshotFailure(at: Clock.now(), reason: VolumeCopy.fault($0)))
            }
            let change: Change = .changeRecords(ChangeRecords([item ?? records.delete(key)]))
            try await core.require(.level9)
            try await core.propose(change, as: .duty("volume backups"), deadline: .seconds(5))
        } catch { log.debug("cannot record the result of a snapshot", metadata: ["reason": "\(failureText(error))"]) }
    }
}
