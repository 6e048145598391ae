// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Opens all files of a volume that this node has.
struct VolumeReading: Sendable {
    let node: NodeID
    let state: StateMachine
    let runtime: any Runtime
    let volumes: any VolumeDriver
    /// The names in its keys are host paths. See `HostDirectoryCall`.
    var isOfHost: Bool = false

    /// - Throws: `Problem` when the volume is deleted, or on another node: its directory, made anew, would pass for one without
    ///   files.
    /// - Parameter copy: a directory with a snapshot, which is read instead.
    func open(_ key: ObjectKey, _ purpose: FilePurpose, copy: String? = nil) async throws -> any ContainerSession {
        let path = try await path(of: key)
        let session = try await runtime.openFiles(of: key, below: copy ?? path, purpose)
        // This node deletes nothing before its state says so: what is open now was never empty for that.
        do { try await check(key) } catch {
            await session.close()
            throw error
        }
        return session
    }

    func path(of key: ObjectKey) async throws -> String {
        try await check(key)
        return isOfHost ? key.name : try await volumes.ensure(key).path
    }

    func check(_ key: ObjectKey) async throws {
        try await state.read { view in try isOfHost ? view.checkMounted(key) : view.checkHome(of: key, is: node) }
    }
}

extension StateView {
    /// One that no task has used yet may be anywhere.
    /// - Throws: `notFound` when it is deleted, `conflict` when another node has it.
    func checkHome(of key: ObjectKey, is node: NodeID) throws {
        guard let volume = try volume(key), !volume.deleting else { throw ClusterVolumes.noVolume(key) }
        guard let home = volume.node, home != node else { return }
        throw Problem(
            .conflict, "volume `\(key)` has moved to another node", hint: "try again")
    }
}
