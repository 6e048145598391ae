// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

/// The volumes of this node under the names they have in the state.
///
/// Whoever asks first for one that was renamed has its directory renamed; who still has the old name gets the same volume.
package struct RenamedVolumes: VolumeDriverLayer {
    package let base: any VolumeDriver
    package let state: StateMachine
    /// This node. It sets an old copy aside before the original name is used again.
    package let node: NodeID?

    package init(base: any VolumeDriver, state: StateMachine, node: NodeID? = nil) {
        self.node = node
        self.base = base
        self.state = state
    }

    package func ensure(_ key: ObjectKey) async throws -> VolumeState {
        let name = try await settled(key)
        let volume = try await base.ensure(name)
        let present = try await settled(key)
        guard present != name else { return volume }
        // It was renamed at this moment: what was found may be an empty one that was made anew.
        return try await base.ensure(present)
    }

    package func markSeeded(_ key: ObjectKey) async throws { try await base.markSeeded(try await settled(key)) }
    package func stage(_ key: ObjectKey) async throws -> String { try await base.stage(try await settled(key)) }
    package func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws {
        try await base.replaceByStaged(try await settled(key), as: label)
    }
    package func inspect(_ key: ObjectKey) async throws -> StoredData? {
        try await base.inspect(try await settled(key))
    }
    package func label(_ key: ObjectKey, as label: DataLabel) async throws {
        try await base.label(try await settled(key), as: label)
    }
    package func discardStaged(_ key: ObjectKey) async throws { try await base.discardStaged(try await settled(key)) }
    package func usedBytes(_ key: ObjectKey) async throws -> Int64? { try await base.usedBytes(try await settled(key)) }

    /// Of exactly that name: never of what was called so.
    package func delete(_ key: ObjectKey) async throws {
        _ = try await settled(key)
        try await base.delete(key)
    }

    /// What the volume is called now; its directory is called so, too.
    private func settled(_ key: ObjectKey) async throws -> ObjectKey {
        let (present, pending, copies) = try await state.read { [node] view in
            let present = try view.volume(key) == nil ? view.formerVolume(key)?.volume ?? key : key
            return (present, try view.pendingName(of: present), try node.map(view.pendingOldCopies) ?? [])
        }
        for copy in copies { try await base.setAside(copy.directory, as: copy.volume.name) }
        if let pending { try await base.rename(pending, to: present.name) }
        return present
    }
}
