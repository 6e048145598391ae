// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Orchestrator
package import Store

/// A volume of this node does not have its data.
package struct LostData: ReasonError {
    package var reason: Reason
}

/// The volumes of this node, each available only while its directory has the data that the state expects. See ADR 46.
///
/// Everything that starts, reads or copies a volume calls `ensure`, so the check needs no leader and cannot come too late.
package struct IdentifiedVolumes: VolumeDriverLayer {
    package let base: any VolumeDriver
    private let state: StateMachine
    private let node: NodeID
    private let report: @Sendable (RecordVolumeData) async -> Void

    /// - Parameter report: may fail without an error, because the next check reports again.
    package init(
        base: any VolumeDriver, state: StateMachine, node: NodeID,
        report: @escaping @Sendable (RecordVolumeData) async -> Void
    ) {
        (self.base, self.state, self.node, self.report) = (base, state, node, report)
    }

    /// - Throws: `LostData`.
    package func ensure(_ key: ObjectKey) async throws -> VolumeState {
        while let volume = try await row(key), let data = volume.data, volume.node == node || data.fault == .imported {
            let finding: RecordVolumeData.Finding = try await examine(volume, data)
            if finding != data.finding, data.fault != .imported {
                await report(RecordVolumeData(volume: volume.key, version: volume.version, finding: finding))
            }
            switch finding {
            case .found(let id):
                var found: VolumeState = try await base.ensure(key)
                found.dataId = id
                return found
            case .lost(let fault):
                // A rename, move or restore may have changed the directory since the row was read.
                guard try await row(key)?.version == volume.version else { continue }
                throw LostData(reason: try await explain(fault, of: volume))
            }
        }
        return try await base.ensure(key)
    }

    /// Without a label, the files become the data that the volume has in the state: they come from a move, clone or standby.
    package func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        let id: DataID? = try await row(key)?.data?.id
        try await base.replaceByStaged(key, as: label ?? id.map { DataLabel($0) })
    }

    private func examine(_ volume: VolumeRow, _ data: VolumeDataRow) async throws -> RecordVolumeData.Finding {
        let stored: StoredData? = try await base.inspect(volume.key)
        let label: DataLabel
        switch data.verdict(on: stored) {
        case .found(let id): return .found(id: id)
        case .adopt: label = DataLabel(data.id)
        case .lost(let fault):
            guard fault != .imported, try await state.read({ try $0.isRebuilt(volume) }) else {
                return .lost(fault: fault)
            }
            // Its owner checks the files itself. With a new ID, backups of the empty volume expire no real ones.
            if let id = stored?.label?.id { return .found(id: id) }
            label = DataLabel(DataID(newID()), replaces: data.id)
        }
        // A volume that was deleted or moved meanwhile must not get a directory again.
        guard try await row(volume.key)?.version == volume.version else { return .lost(fault: .missing) }
        try await base.label(volume.key, as: label)
        return .found(id: label.id)
    }

    private func explain(_ fault: VolumeDataRow.Fault, of volume: VolumeRow) async throws -> Reason {
        let name: String = try await state.read { [node] in try $0.node(node)?.name ?? node.raw }
        return Reason(
            .volumeFailed, VolumeRecovery.fact(fault, of: volume.key, on: name),
            hint: "to see how to restore it: hivemind volume info \(volume.key.argument)")
    }

    /// Also by a former name. Nil while the volume is being deleted.
    private func row(_ key: ObjectKey) async throws -> VolumeRow? {
        let found: VolumeRow? = try await state.read { view in
            try view.volume(key) ?? view.formerVolume(key).flatMap { try view.volume($0.volume) }
        }
        return found?.deleting == false ? found : nil
    }
}

extension StateView {
    /// The label for files that replace those of a volume on purpose.
    /// - Parameter id: the data that they continue; nil for new data.
    func label(replacing key: ObjectKey, with id: DataID?) throws -> DataLabel {
        DataLabel(id ?? DataID(newID()), replaces: try volume(key)?.data?.id)
    }
}
