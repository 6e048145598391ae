// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Programs
internal import Store
internal import VolumeData

/// Writes the directories of Compose projects to the repository `cluster`, which only admins can read.
///
/// Each node makes the same snapshot as for a volume. A voter gives it to restic, and any other node sends a tar stream.
struct DirectoryArchives: Sendable {
    /// A file became shorter while it was read, for example.
    private struct Unread: Error { var text: String }

    private static let attemptsMax: Int = 3
    /// The snapshot of a large directory is silent for long, but a disk that hangs must not stop all backups.
    private static let silenceMax: Duration = .seconds(3_600)

    let backend: NodeBackend
    let transfers: VolumeTransfers
    let repository: ClusterRepository

    /// A directory that cannot be read keeps its earlier backup, and does not fail the others.
    func store(_ paths: [HostPath], _ kind: ClusterBackupEntry.Kind, earlier: [DirectoryBackup]) async throws
        -> [DirectoryBackup]
    {
        let names = Set(repository.contents.files.map(\.name))
        var backups: [DirectoryBackup] = []
        for path in paths where path.leftOut == nil {
            var old = earlier.first { $0.path == path.path }
            if old?.fileName.map(names.contains) == false { old?.file = nil }
            if old?.file == nil, path.facts?.kind == .missing { continue }
            var backup = old ?? DirectoryBackup(path: path.path)
            if DirectoryBackup.isDue(old, in: kind, now: Clock.now()) {
                do { backup = try await store(path) } catch {
                    try Task.checkCancellation()
                    backup = backup.failed(VolumeCopy.fault(error), at: Clock.now())
                }
            }
            backups.append(backup)
        }
        return backups
    }

    private func store(_ path: HostPath) async throws -> DirectoryBackup {
        let node = try await source(of: path)
        var text = ""
        for _ in 1...Self.attemptsMax {
            do { return try await store(path, from: node) } catch let unread as Unread { text = unread.text }
        }
        throw Problem(.conflict, "cannot read all of its files: \(text)", hint: "stop its app for the backup")
    }

    private func source(of path: HostPath) async throws -> NodeRow {
        let (node, restore) = try await backend.state.read { view in
            let part = "\(RestoreRecord.wholeName)/\(RestorePart.id(directory: path.path))"
            return (try view.nodes().first { $0.name == path.node }, try view.get(RestorePart.records, part)?.value)
        }
        // Backups of the files that are in the way would replace those that the restore needs.
        guard restore?.isOver != false else {
            throw Problem(.conflict, "its restore has not finished", hint: "run `hivemind cluster restore` again")
        }
        guard path.facts?.kind != .missing else {
            throw Problem(
                .notFound, "it no longer exists",
                hint: "put it back, or leave it out: hivemind cluster backup exclude \(path.path)")
        }
        guard let node, path.facts != nil else {
            throw Problem(.runtimeUnavailable, "its node or its disk does not respond", hint: "hivemind node ls")
        }
        return node
    }

    private func store(_ path: HostPath, from node: NodeRow) async throws -> DirectoryBackup {
        let start = Clock.now()
        let name = RepositoryContents.directoryName(path.path, at: start)
        let meta = try await backend.state.read { try $0.meta() }
        let hasKey = node.id == backend.identity.id || meta.configuration.membership.voters.contains(node.member)
        var copy: HostDirectoryCopy?
        let bytes: Int64
        if hasKey, meta.level >= .level9 {
            let call = HostDirectoryCall.backUp(path.key, name: name, host: path.path, repository.access)
            let line = try await transfers.openHostDirectory(call, on: node).complete(stallLimit: Self.silenceMax)
            bytes = Int64(String(utf8: line.dropLast())) ?? 0
        } else {
            let session = try await transfers.openHostDirectory(.read(path.key), on: node)
            bytes = try await session.closing {
                try await repository.write(name) { copy = try await Self.read(session, $0) }
            }
        }
        var backup = DirectoryBackup(path: path.path, node: node.name)
        backup.file = DirectoryBackup.File(
            at: start, bytes: bytes, isConsistent: copy?.consistency.isConsistent ?? true)
        backup.parents = path.facts?.parents ?? []
        if path.facts?.kind == .file { backup.isFile = true }
        backup.failure = copy?.fault.map {
            Reason($0.code, "the backup was written, but may be inconsistent: \($0.message)", advice: $0.advice)
        }
        return backup
    }

    private static func read(_ session: any ContainerSession, _ take: ([UInt8]) async throws -> Void) async throws
        -> HostDirectoryCopy
    {
        let traffic = VolumeStream.Traffic()
        let watchdog = Task {
            while traffic.silence < silenceMax { try await Timeout.sleep(for: .seconds(60)) }
            await session.close()
        }
        defer { watchdog.cancel() }
        var text: [UInt8] = []
        while let output = try await session.read() {
            try Task.checkCancellation()
            traffic.note()
            switch output {
            case .output(let bytes): try await take(bytes)
            case .errorOutput(let bytes): text += bytes.prefix(max(0, 16_384 - text.count))
            case .ended(code: 0): return try JSON.decode(HostDirectoryCopy.self, from: Data(text))
            case .ended:
                let lines = String(utf8: text.prefix(1_000)).split(separator: "\n")
                throw Unread(text: lines.joined(separator: "; "))
            }
        }
        throw Problem(.timeout, "reading it was interrupted", hint: "check the disk of its node")
    }
}
