// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import FeatureAPI
package import Model
internal import Replication
internal import StandbyPlan
internal import Store

/// Reads and changes the standby records of volumes.
package struct Standbys: Sendable {
    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func put(_ key: ObjectKey, _ rule: StandbyRule) async throws {
        try await backend.permit(toOverwrite: key)
        try await changeStandbyGroup(of: key) { try $0.setRule(rule, of: key, $1) }
    }

    package func delete(_ key: ObjectKey) async throws {
        try await changeStandbyGroup(of: key) { try $0.setRule(nil, of: key, $1) }
    }

    func standbyViews(_ clocks: NodeClocks) async throws -> [StandbyView] {
        let all: [StoredStandby] = try await backend.state.read { try StoredStandby.all($0) }
        guard !all.isEmpty else { return [] }
        let readings: [NodeID: ClockReading] = try await clocks.readings(
            for: all.compactMap(\.record.copy), backend.calls)
        return try await backend.state.read { view in
            try StandbyGroup.all(view).flatMap { try $0.views(view, clocks: readings, now: Clock.now()) }
        }.sorted(on: \.key)
    }

    func changeStandbyGroup(
        of key: ObjectKey, _ edit: @escaping @Sendable (inout StandbyGroup, StateView) throws -> Void
    ) async throws {
        try await writeStandbys { view in
            var group: StandbyGroup = try StandbyGroup(of: key, view)
            try edit(&group, view)
            return try group.planned(view, absent: [], now: Clock.now())
        }
    }

    /// Changes records that were read earlier, unless their source or target has changed since.
    func updateStandbys(
        _ members: [StoredStandby], _ edit: @escaping @Sendable (inout StandbyRecord, _ old: StandbyRecord) -> Void
    ) async throws {
        try await writeStandbys { view in
            let all: [StoredStandby] = try StoredStandby.all(view)
            var changed: [StoredStandby] = []
            for old in members {
                guard var new = all.first(where: { $0.record.id == old.record.id }), new.home == old.home,
                    new.record.epoch == old.record.epoch
                else { continue }
                edit(&new.record, old.record)
                changed.append(new)
            }
            return try StoredStandby.change(changed)
        }
    }

    /// The user, the leader and both nodes write the same records, so a write may need another attempt.
    private func writeStandbys(_ make: @escaping @Sendable (StateView) throws -> ChangeRecords?) async throws {
        try await backend.updateRecords(of: "the state of the standby") { (try await backend.state.read(make), ()) }
    }
}
