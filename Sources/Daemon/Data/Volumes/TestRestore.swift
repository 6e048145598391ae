// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
internal import Sessions
internal import Synchronization

/// Restores a backup into a scratch volume of this node, reads back what came of it, and deletes it.
///
/// The state does not know the scratch volume, and the volume whose backup it is is not touched.
struct TestRestore: Sendable {
    /// Stay free for the apps of the node meanwhile.
    static let spareBytes: Int64 = 64 << 20

    let runtime: any Runtime
    let volumes: any VolumeDriver
    let log: Logger

    /// - Parameter open: the backup.
    /// - Returns: also why the backup cannot be restored.
    /// - Throws: what says nothing about the backup: there is no room for the test, or it is broken off.
    func prove(
        _ file: VolumeBackupFile, of key: ObjectKey, count: @escaping @Sendable (Int) -> Void,
        open: @Sendable () async throws -> BackupContent
    ) async throws -> VolumeProof {
        let scratch: ObjectKey = ScratchVolumes.newKey(for: .test)
        let result: Result<VolumeProof, any Error> = await Result.catching {
            let directory = try await volumes.ensure(scratch).path
            var size = file.bytes
            if size == 0 { size = try await guessedBytes(of: key) }
            if let room = try await VolumeFile.room(in: directory), room.freeBytes - Self.spareBytes < size {
                throw Self.noRoom(
                    for: file,
                    "\((size >> 20) + (Self.spareBytes >> 20)) MiB are needed, and \(room.freeBytes >> 20) MiB are "
                        + "free")
            }
            return try await prove(file, of: key, in: directory, count: count, open: open)
        }
        await ScratchVolumes(volumes: volumes, log: log).remove(scratch)
        return try result.get()
    }

    /// For a backup whose size nobody knows the volume is the best guess. One that is gone or cannot be measured does not keep its
    /// backup from being tried: that is when it is needed.
    private func guessedBytes(of key: ObjectKey) async throws -> Int64 {
        do { return try await volumes.usedBytesInTurn(key) ?? 0 } catch {
            if Task.isCancelled || error is CancellationError { throw error }
            log.warning(
                "cannot check the free disk space; testing the backup anyway",
                metadata: ["volume": "\(key)", "reason": "\(error)"])
            return 0
        }
    }

    private func prove(
        _ file: VolumeBackupFile, of key: ObjectKey, in directory: String, count: @escaping @Sendable (Int) -> Void,
        open: @Sendable () async throws -> BackupContent
    ) async throws -> VolumeProof {
        var proof = VolumeProof(at: Clock.now(), path: file.path)
        let complaint = "cannot restore `\(file.path)`"
        do {
            switch try await open() {
            case .files(let repository, let snapshot):
                try await repository.restore(snapshot, into: directory, verifies: true, count: count)
                let restored = try await readBack(directory, of: key, complaint: complaint)
                (proof.entries, proof.isCompared, proof.bytes) = (restored.entries, true, file.bytes)
            case .stream(let session):
                let reading = BackupReading(session, of: file)
                let source = SummarizedSession(reading)
                try await VolumeStream.unpack(
                    key, source, from: "the backup location", into: directory, runtime, complaint: complaint,
                    count: count)
                let restored = try await readBack(directory, of: key, complaint: complaint)
                // Other programs write the same files in other ways, or pack them.
                let isOwn = file.sha256 != nil
                guard !isOwn || restored.digest == source.digest else {
                    throw Problem(
                        .conflict, "\(complaint): the restored files differ from the files in the backup",
                        hint: "check the disk of the volume's node, and that its file system supports owners and links")
                }
                (proof.entries, proof.isCompared) = (restored.entries, isOwn)
                (proof.bytes, proof.sha256) = (reading.bytes, reading.digest ?? "")
            }
        } catch {
            // Broken off, it proves nothing.
            if Task.isCancelled || error is CancellationError { throw error }
            let reason = VolumeCopy.fault(error)
            // Foreign text: the message ends with the system's description of the error.
            if ["no space left on device", "disk quota exceeded"].contains(where: reason.message.lowercased().hasSuffix)
            {
                throw Self.noRoom(for: file, "the disk became full")
            }
            proof.reason = reason
        }
        return proof
    }

    private func readBack(_ directory: String, of key: ObjectKey, complaint: String) async throws -> SummarizedSession {
        let session = SummarizedSession(try await runtime.openFiles(of: key, below: directory, .read))
        let outcome = try await session.closing { try await VolumeStream.outcome(of: session) }
        guard outcome.code == 0 else { throw Problem(.conflict, "\(complaint): \(outcome.text)") }
        return session
    }

    private static func noRoom(for file: VolumeBackupFile, _ why: String) -> Problem {
        let prune: FixAction = FixAction(.systemPrune)
        return Problem(
            .noSpace, "the volume's node does not have enough disk space for a test restore of `\(file.path)`: \(why)",
            advice: "the backup itself may be fine; free disk space on that node: hivemind system df, \(prune)")
    }
}

/// Notes what is in a tar stream while somebody reads it.
private final class SummarizedSession: ReadOnlySession {
    private let session: any ContainerSession
    private let summary = Mutex(TarSummary())

    init(_ session: any ContainerSession) { self.session = session }

    var entries: Int { summary.withLock { $0.entries } }
    var digest: [UInt8] { summary.withLock { $0.digest } }

    func read() async throws -> SessionOutput? {
        try Task.checkCancellation()
        let output = try await session.read()
        if case .output(let bytes)? = output { summary.withLock { $0.take(bytes) } }
        return output
    }

    func close() async { await session.close() }
}
