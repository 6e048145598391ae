// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import Model
internal import Store

/// Other names for volumes.
extension ClusterVolumes {
    private static let renameDeadline = Duration.seconds(10)

    /// What uses it runs on. Asked again, it finishes what was broken off.
    package func renameVolume(_ key: ObjectKey, to name: String) async throws -> Written<VolumeView> {
        try await backend.catchUp()
        let new = key.sibling(name)
        let (volume, nodes) = try await backend.state.read { view in
            // One that was broken off is finished.
            (try view.volume(key) ?? view.volume(new), try view.nodes())
        }
        var home: NodeRow?
        if let volume, !volume.deleting {
            // One that has no node yet may have a directory here when there is no other.
            home = nodes.first { $0.id == volume.node ?? (nodes.count == 1 ? backend.identity.id : nil) }
            if volume.node != nil, home?.liveness != .ready {
                let node = home?.name ?? volume.node?.raw ?? ""
                throw Problem(
                    .conflict, "node `\(node)`, which has volume `\(volume.key)`, is not responding",
                    hint: "try again when the node is reachable: hivemind node ls")
            }
            if let home, let facts = try await facts(of: volume.key, on: home), facts.isMount == true {
                throw Problem(
                    .conflict,
                    "cannot rename the volume: a file system is mounted at `\(facts.path)`, and that path "
                        + "would be missing at the next boot",
                    hint: "copy the volume instead: hivemind volume clone \(key.name) \(name)\(key.namespaceFlag)")
            }
        }
        var index = try await backend.write(.renameVolume(RenameVolume(volume: key, name: name))).index
        if key != new {
            if let home { try await takeIn(new, on: home) }
            index = try await backend.write(.renameVolume(RenameVolume(volume: key, name: name, isDone: true))).index
        }
        return Written(value: try await self.volume(new), created: false, index: index)
    }

    /// Its node renames the directory when it is asked where that is.
    private func takeIn(_ key: ObjectKey, on home: NodeRow) async throws {
        let deadline = ContinuousClock.now + Self.renameDeadline
        while ContinuousClock.now < deadline {
            // It may hear of the name a moment later.
            if try await facts(of: key, on: home) != nil { return }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw Problem(
            .timeout, "volume `\(key)` was renamed, but its node `\(home.name)` has not applied the change yet",
            hint: "run the same command again when the node is reachable")
    }

    /// Nil when the node knows of no such volume.
    private func facts(of key: ObjectKey, on home: NodeRow) async throws -> VolumeFacts? {
        let call = VolumesCall(keys: [key], isMeasured: false)
        if home.id == backend.identity.id { return try await local.facts(of: call).first }
        return try await backend.calls.ask(VolumeCall.volumes(call), of: home, deadline: Self.volumesDeadline).volumes?
            .first
    }
}
