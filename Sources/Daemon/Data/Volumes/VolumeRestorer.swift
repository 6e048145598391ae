// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Replication
internal import Sessions
internal import Store
internal import Synchronization
internal import Volumes

/// Makes this node the home of a volume that is lost or does not exist, and looks after the node's old copies.
///
/// The files are complete on disk before the state names this node. A restore that fails or crashes leaves the state as it was,
/// and its files are deleted.
package final class VolumeRestorer: NodeLoop {
    private static let deadline = Duration.seconds(15)
    /// A restore first looks for its backup. One that has not started here after this long never will.
    private static let startMillisecondsMax: Int64 = 180_000

    private let node: NodeID
    let core: CoreOwner
    private let runtime: any Runtime
    private let volumes: any VolumeDriver
    private let log: Logger
    /// One restore at a time writes a volume's directory.
    private let claimed = Mutex<Set<ObjectKey>>([])
    /// The volumes whose directories have restored files without a confirmed commit, with the label of those files.
    private let uncommitted: Mutex<[ObjectKey: DataLabel]> = Mutex([:])
    private let hasListedCopies: Atomic<Bool> = Atomic(false)

    package init(node: NodeID, core: CoreOwner, runtime: any Runtime, volumes: any VolumeDriver, log: Logger) {
        self.node = node
        self.core = core
        self.runtime = runtime
        self.volumes = volumes
        self.log = log
    }

    // MARK: - Restores

    /// A session that takes a tar stream. When it ends with 0, the volume is on this node.
    /// - Parameter data: the data that the files continue; nil for new data.
    func open(_ key: ObjectKey, data: DataID? = nil, filling: Filling? = nil) async throws -> any ContainerSession {
        try await claim(key)
        let files: any ContainerSession, label: DataLabel
        do {
            label = try await prepare(key, data: data)
            files = try await runtime.fill(try await volumes.stage(key), of: key, with: filling)
        } catch {
            await abandon(key)
            throw error
        }
        let isOver = Flag()
        return VolumeReplacement(files) { [self] in
            try await checkNeedsHome(key)
            guard try await volumes.inspect(key)?.hasFiles != true else {
                throw Problem(
                    .conflict, "files appeared in the directory of volume `\(key)` during the restore; they were kept",
                    hint: "check them with `hivemind volume info \(key.argument)`, or run the restore again")
            }
            try await commitStaged(key, as: label)
            if isOver.raise() { release(key) }
        } discard: { [self] in
            if isOver.raise() { await abandon(key) }
        }
    }

    /// Moves the staged files into the volume's directory, and makes this node the volume's home.
    func commitStaged(_ key: ObjectKey, as label: DataLabel) async throws {
        try await volumes.replaceByStaged(key, as: label)
        uncommitted.withLock { $0[key] = label }
        try await propose(.commit, key, data: label.id)
        uncommitted.withLock { $0[key] = nil }
    }

    /// The volume starts again without files, and is filled from its image like a new one.
    func startEmpty(_ key: ObjectKey) async throws {
        try await claim(key)
        do {
            let label: DataLabel = try await prepare(key, data: nil)
            // An empty disk that is mounted there stays.
            _ = try await volumes.deleteCopy(of: key)
            try await volumes.label(key, as: label)
            try await propose(.commit, key, data: label.id)
        } catch {
            await abandon(key)
            throw error
        }
        release(key)
    }

    /// Keeps the files that this node has under the volume's name as an old copy: nobody knows whether they exist elsewhere.
    /// - Returns: the label of the new files.
    private func prepare(_ key: ObjectKey, data: DataID?) async throws -> DataLabel {
        let label: DataLabel = try await core.state.read { try $0.label(replacing: key, with: data) }
        guard try await volumes.inspect(key)?.hasFiles == true else { return label }
        let directories: [ObjectKey] = try await volumes.list()
        let name: String = try await core.state.read { view in
            try OldCopyName.make(for: key.name, at: Clock.now()) { name in
                let other: ObjectKey = key.sibling(name)
                return try directories.contains(other) || view.volume(other) != nil || view.formerVolume(other) != nil
            }
        }
        try await volumes.setAside(key, as: name)
        try await record(key.sibling(name))
        return label
    }

    private final class Flag: Sendable {
        private let isRaised = Atomic(false)

        /// True the first time only.
        func raise() -> Bool { !isRaised.exchange(true, ordering: .relaxed) }
    }

    private func claim(_ key: ObjectKey) async throws {
        try await core.readBarrier()
        try await checkNeedsHome(key)
        guard claimed.withLock({ $0.insert(key).inserted }) else {
            throw Problem(
                .conflict, "volume `\(key)` is already being restored", hint: "wait for that restore to finish")
        }
    }

    private func release(_ key: ObjectKey) { claimed.withLock { _ = $0.remove(key) } }

    private func checkNeedsHome(_ key: ObjectKey) async throws {
        guard try await !core.state.read({ try $0.needsHome(key) }) else { return }
        throw Problem(
            .conflict, "the node or the data of volume `\(key)` is back; the volume's files were not changed",
            hint: "to replace them, run the restore again with --stop")
    }

    /// Deletes the files of a restore that did not complete, and releases its claim.
    func abandon(_ key: ObjectKey) async {
        // A task of its own, as the restore's task may be cancelled.
        await Task {
            do {
                // A commit whose answer was lost may still take effect until this step is in the log.
                try await propose(.abandon, key)
                try await deleteUnusedFiles(of: key)
            } catch {
                log.warning(
                    "cannot delete the files of a failed restore yet",
                    metadata: ["volume": "\(key)", "reason": "\(failureText(error))"])
            }
        }.value
        release(key)
    }

    /// Requires that no commit can take effect any more, so that the state shows whether the files are the volume's.
    private func deleteUnusedFiles(of key: ObjectKey) async throws {
        let (volume, move) = try await core.state.read { (try $0.volume(key), try $0.volumeMove(of: key)) }
        // The directory may belong to a move by now.
        guard move?.phase.isOver ?? true else { return }
        let hasRestoredFiles: Bool = uncommitted.withLock { $0[key] != nil }
        // A commit would have given the volume a node.
        var isLeftover: Bool = hasRestoredFiles && volume?.node == nil
        // No task can use an imported volume, so its empty directory is the restore's.
        if !isLeftover, volume?.data?.fault == .imported {
            isLeftover = try await volumes.inspect(key)?.hasFiles != true
        }
        if let volume, (volume.node ?? node) == node, !isLeftover {
            try await volumes.discardStaged(key)
        } else {
            _ = try await volumes.deleteCopy(of: key)
        }
        uncommitted.withLock { $0[key] = nil }
    }

    /// Finishes an `abandon` whose step reached the log after its deadline, or that could not delete the files.
    private func retryDeletion(of key: ObjectKey) async {
        guard claimed.withLock({ $0.insert(key).inserted }) else { return }
        defer { release(key) }
        guard let label = uncommitted.withLock({ $0[key] }) else { return }
        do {
            try await core.readBarrier()
            let restores: [VolumeRestoreRow] = try await core.state.read { [node] in try $0.volumeRestores(on: node) }
            // A commit can take effect as long as the state lists the restore.
            guard !restores.contains(where: { $0.volume == key }) else { return }
            if try await volumes.inspect(key)?.label?.id != label.id {
                // Other files have taken their place.
                uncommitted.withLock { $0[key] = nil }
            } else {
                try await deleteUnusedFiles(of: key)
            }
        } catch {
            log.debug(
                "cannot delete the files of a failed restore yet",
                metadata: ["volume": "\(key)", "reason": "\(failureText(error))"])
        }
    }

    private func propose(_ step: RestoreVolume.Step, _ key: ObjectKey, data: DataID? = nil) async throws {
        try await core.propose(
            .restoreVolume(RestoreVolume(volume: key, node: node, step: step, dataId: data)),
            as: .duty("volume restores"),
            deadline: Self.deadline)
    }

    // MARK: - Housekeeping

    package var pace: Pace { .state(every: .seconds(1), core.proposals) }

    package func report(_ error: any Error) {
        log.debug("cannot check for old copies of volumes", metadata: ["reason": "\(failureText(error))"])
    }

    package func round() async throws -> Wake {
        guard core.isConfirmed.withLock({ $0 }) else { return .onTimer }
        let isBusy = try await tidy()
        if !hasListedCopies.load(ordering: .relaxed) { try await reportUnknownCopies() }
        hasListedCopies.store(true, ordering: .relaxed)
        return isBusy ? .onTimer : .onWrite
    }

    /// - Returns: whether this node has restores or old copies to attend to.
    func tidy() async throws -> Bool {
        let (restores, copies) = try await core.state.read { [node] in
            (try $0.volumeRestores(on: node), try $0.pendingOldCopies(on: node))
        }
        for restore in restores where Clock.now() - restore.beganAt > Self.startMillisecondsMax {
            if claimed.withLock({ $0.insert(restore.volume).inserted }) { await abandon(restore.volume) }
        }
        for copy in copies {
            try await volumes.setAside(copy.directory, as: copy.volume.name)
            try await record(copy.volume)
        }
        let waiting: [ObjectKey] = uncommitted.withLock { Array($0.keys) }
        for key in waiting where !restores.contains(where: { $0.volume == key }) { await retryDeletion(of: key) }
        return !restores.isEmpty || !copies.isEmpty || !waiting.isEmpty
    }

    /// The copies that this machine set aside when it left a cluster.
    private func reportUnknownCopies() async throws {
        for key in try await volumes.list() where OldCopyName.origin(of: key.name) != nil {
            if try await core.state.read({ try $0.volume(key) }) == nil { try await record(key) }
        }
    }

    private func record(_ copy: ObjectKey) async throws {
        try await core.propose(
            .recordOldCopy(RecordOldCopy(volume: copy, node: node)), as: .duty("volume restores"),
            deadline: Self.deadline)
        log.notice("keeping an old copy of a volume until you delete it", metadata: ["volume": "\(copy)"])
    }
}
