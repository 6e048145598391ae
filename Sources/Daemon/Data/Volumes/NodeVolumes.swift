// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Logging
package import Model
internal import Programs
package import Replication
internal import Secrets
internal import Sessions
package import Store

/// Reads, replaces and clones the volumes of this node.
package struct NodeVolumes: Sendable {
    /// Each takes seconds in a large volume, and continues when its client has left.
    static let walks: FairSlots = FairSlots(of: "listings and measurements of volumes", slots: 8, perShare: 1)

    package let calls: NodeCalls
    package let runtime: any Runtime
    package let volumes: any VolumeDriver
    package let restorer: VolumeRestorer
    package let snapshots: VolumeSnapshots
    package let log: Logger

    package init(
        calls: NodeCalls, runtime: any Runtime, volumes: any VolumeDriver, restorer: VolumeRestorer,
        freezer: any VolumeFreezing, log: Logger
    ) {
        snapshots = VolumeSnapshots(
            reading: VolumeReading(node: calls.own, state: calls.state, runtime: runtime, volumes: volumes),
            alerts: SnapshotAlerts(core: restorer.core, state: calls.state, log: log), freezer: freezer, log: log)
        self.restorer = restorer
        self.calls = calls
        self.runtime = runtime
        self.volumes = volumes
        self.log = log
    }

    package var own: NodeID { calls.own }
    private var state: StateMachine { calls.state }

    /// A volume nobody has used yet has no directory; asking for it makes one, so that its path is true.
    package func facts(of call: VolumesCall) async throws -> [VolumeFacts] {
        var facts: [VolumeFacts] = []
        for key in call.keys {
            let path: String
            do { path = try await volumes.ensure(key).path } catch is LostData { continue }
            var usedBytes: Int64?
            if call.isMeasured, let slot = try? await Self.walks.take(for: key.namespace, within: .seconds(2)) {
                defer { slot.release() }
                // Most commands read the volume first, so a size that is unknown must not fail the request.
                do { usedBytes = try await volumes.usedBytes(key) } catch {
                    try Task.checkCancellation()
                    log.info(
                        "cannot measure the size of a volume", metadata: ["volume": "\(key)", "reason": "\(error)"])
                }
            }
            facts.append(VolumeFacts(key: key, path: path, usedBytes: usedBytes, isMount: VolumeFacts.isMount(path)))
        }
        return facts
    }

    package func listFiles(_ key: ObjectKey, _ path: String) async throws -> VolumeFilesView {
        try await state.read { try $0.checkHome(of: key, is: own) }
        let slot = try await Self.walks.take(for: key.namespace, within: .seconds(30))
        defer { slot.release() }
        return try await VolumeFolder(root: try await volumes.ensure(key).path, volume: key).list(path)
    }

    /// Only the daemon reads the result, to recognise the files of a database in a host path.
    func listHostFiles(_ path: String) async throws -> VolumeFilesView {
        let slot = try await Self.walks.take(for: "host paths", within: .seconds(5))
        defer { slot.release() }
        return try await VolumeFolder(root: "/", volume: ObjectKey(name: "host")).list(path)
    }

    func edit(_ key: ObjectKey, _ path: String) async throws -> VolumeEdit {
        try await state.read { try $0.checkHome(of: key, is: own) }
        return try VolumeEdit(root: try await volumes.ensure(key).path, volume: key, path: path)
    }

    /// A move would lose a change that comes after its last copy.
    func checkEditable(_ key: ObjectKey) async throws {
        try await state.read {
            try $0.checkHome(of: key, is: own)
            try $0.checkNotMoving(key)
        }
    }

    /// A session whose input becomes one file of a volume of this node.
    package func putFile(_ key: ObjectKey, _ path: String, if condition: Precondition) async throws
        -> any ContainerSession
    {
        try await edit(key, path).replace(if: condition) { try await checkEditable(key) }
    }

    /// All files of a volume of this node.
    package func openVolume(_ key: ObjectKey, _ purpose: FilePurpose) async throws -> any ContainerSession {
        switch purpose {
        case .read, .copy, .changes:
            return try await snapshots.reading.open(key, purpose)
        case .write: return try await replaceFiles(of: key, data: nil)
        }
    }

    /// A session that takes the files that replace those of a volume.
    /// - Parameter data: the data that they continue; nil for new data.
    func replaceFiles(of key: ObjectKey, data: DataID?, filling: Filling? = nil) async throws -> any ContainerSession {
        // The directory of a lost volume may hold other data.
        _ = try await volumes.ensure(key)
        let session = try await runtime.fill(try await volumes.stage(key), of: key, with: filling)
        return VolumeReplacement(session) {
            // Somebody may have started it meanwhile: a running container keeps the files it has.
            try await state.read { try $0.checkUnused(key) }
            try await volumes.replaceByStaged(
                key, as: try await state.read { try $0.label(replacing: key, with: data) })
            // This reports the ID to the cluster.
            _ = try await volumes.ensure(key)
        } discard: { [volumes] in
            // Else the next copy or the end of the volume does it.
            try? await volumes.discardStaged(key)
        }
    }

    /// Those of volumes of this node.
    package var backups: VolumeBackupWork {
        // It opens what is sealed, and seals nothing.
        let seal = ClusterSeal(own: own, state: state, files: calls.files, calls: calls, makesKey: false, log: log)
        return VolumeBackupWork(
            own: own, state: state, runtime: runtime, volumes: volumes, local: self,
            places: BackupPlaces(seal: seal), log: log)
    }

    /// Copies all files of a volume, wherever it is, into one of this node.
    package func cloneVolume(_ source: ObjectKey, into target: ObjectKey, freeze: Bool?) async throws
        -> any ContainerSession
    {
        let home = try await state.read { view in try view.volume(source)?.node.flatMap { try view.node($0) } }
        guard let home else { throw Problem(.notFound, "volume `\(source)` is not on any node of the cluster") }
        let stream = VolumeStream(local: self)
        return VolumeWork { count in
            do {
                try await stream.clone(
                    source, from: home, freeze: freeze, into: { try await volumes.stage(target) }, count: count)
                // An app may use the new one already: a running container keeps the files it has.
                try await state.read { try $0.checkUnused(target) }
                try await volumes.replaceByStaged(target)
                return nil
            } catch {
                // Else the end of the volume does it.
                try? await volumes.discardStaged(target)
                throw error
            }
        }
    }

    /// Of those volumes it asks for that are this node's.
    func ownVolumes(_ call: VolumesCall) async throws -> [VolumeFacts] {
        let ours = Set(
            try await state.read { try $0.volumes() }.filter { $0.node == own && !$0.deleting }.map(\.key))
        return try await facts(of: VolumesCall(keys: call.keys.filter(ours.contains), isMeasured: call.isMeasured))
    }

}

extension StateView {
    package func checkNotMoving(_ key: ObjectKey) throws {
        if let move = try volumeMove(of: key), !move.phase.isOver {
            // Plain command: it only shows the progress.
            throw Problem(
                .conflict, "volume `\(key)` is being moved",
                hint: "run `hivemind volume move \(key.argument)` to see the progress")
        }
    }

    /// - Throws: `conflict` when a task that has not ended mounts it, or it is on its way to another node.
    package func checkUnused(_ key: ObjectKey) throws {
        try checkNotMoving(key)
        let users = try tasks(namespace: key.namespace).filter {
            !$0.status.state.isTerminal && $0.ownSpec.volumes(of: [Int]()).contains(key.name)
        }
        // Jobs come first, because stopping the apps would not end them.
        if let task = try users.first(where: { try job($0.app) != nil }) {
            let name: String = task.app.name
            throw Problem(
                .conflict, "job `\(name)` \(task.goal == .run ? "" : "is still stopping and ")uses volume `\(key)`",
                advice: task.goal == .run
                    ? "wait until the job has ended, or cancel it: \(FixAction(.jobCancel, task.app))"
                    : "try again in a few seconds")
        }
        guard let app = users.first?.app.name else { return }
        throw Problem(
            .conflict, "app `\(app)` is running and uses volume `\(key)`",
            advice: "stop the app first: \(FixAction(.appStop, [app], namespace: key.namespace))")
    }

}
