// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Crypto
internal import Logging
internal import Model
internal import Orchestrator
internal import Programs
internal import Secrets
internal import Store

/// Makes one backup of a volume of this node: a command in its app, all files, another command.
struct VolumeBackupRun: Sendable {
    private static let commandLimit = Duration.seconds(3_600)
    /// For the command afterwards, once this node is told to stop: all of it has ten seconds to end.
    private static let lastLimit = Duration.seconds(5)
    /// Without a snapshot, a file can become shorter while it is read. Then all files are read again.
    private static let tries = 3

    let node: NodeRow
    let state: StateMachine
    let runtime: any Runtime
    let volumes: any VolumeDriver
    let places: BackupPlaces
    let shared: SharedSnapshot
    let log: Logger
    /// Throws if the backup must stop. A slow hook or target can stretch a run over a deploy, so it is called repeatedly.
    var permit: @Sendable () async throws -> Void = {}

    /// - Parameters:
    ///   - time: it counts for.
    ///   - count: told of bytes as they are written.
    /// - Returns: a whole file, and why the command afterwards failed.
    func make(
        _ key: ObjectKey, _ order: VolumeBackupOrder, at time: Timestamp, count: @Sendable (Int) -> Void = { _ in }
    ) async throws -> VolumeBackupOutcome {
        try await permit()
        let data: DataID? = try await dataID(of: key)
        // One that is too large to be measured in time is tried.
        let size = order.directory.hasPrefix(ResticPlace.scheme) ? nil : try? await volumes.usedBytesInTurn(key)
        if !VolumeBackupOrder.isSealed(order.directory) { try await checkRoom(for: key, size, in: order.directory) }
        // Before anything runs in the app: a place that denies is no reason to disturb it.
        let destination = try await places.begin(
            VolumeBackupPlan.fileName(key, at: time, data: data), of: key, order, size: size)
        var result: Result<Written, any Error>
        var fault: Reason?
        do {
            let user = order.before == nil && order.after == nil ? nil : try await self.user(of: key)
            try await permit()
            do {
                if let before = order.before, let user { try await run(before, in: user) }
                var request: VolumeSnapshots.Request = .init(key: key, freeze: order.freeze)
                if case .files(let repository, _) = destination {
                    request.baseline = BackupBaselines.take(key, in: repository)
                }
                let source = try await shared.source(for: request)
                try await checkData(of: key, is: data)
                result = .success(try await copy(source, to: destination, count: count))
            } catch { result = .failure(error) }
            if let after = order.after, let user {
                // Whatever became of the rest: it may let the app write again.
                do { try await runLast(after, in: user) } catch {
                    let why = VolumeCopy.fault(error)
                    fault = Reason(
                        why.code, "the backup is complete, but the --after command failed: \(why.message)",
                        advice: why.advice
                    )
                }
            }
        } catch { result = .failure(error) }
        await shared.leave(key)
        do {
            let written = try result.get()
            // Files that vanished while they were read must not pass for a backup.
            try await checkData(of: key, is: data)
            if case .stream(let file) = destination { try await file.finish() }
            var outcome = VolumeBackupOutcome(
                file: VolumeBackupFile(
                    at: time, path: destination.path, node: node.name, bytes: written.bytes, sha256: written.digest),
                reason: fault)
            outcome.file.dataId = data
            outcome.consistency = written.consistency
            outcome.file.isConsistent = outcome.consistency?.isConsistent
            return outcome
        } catch {
            if case .stream(let file) = destination { await file.discard() }
            throw error
        }
    }

    private func checkData(of key: ObjectKey, is data: DataID?) async throws {
        guard try await dataID(of: key) != data, data != nil else { return }
        throw Problem(.conflict, "the data of volume `\(key)` was replaced during the backup", hint: "run it again")
    }

    /// - Throws: if the volume is lost or no longer on this node.
    private func dataID(of key: ObjectKey) async throws -> DataID? {
        try await state.read { try $0.checkHome(of: key, is: node.id) }
        return try await volumes.ensure(key).dataId
    }

    private func checkRoom(for key: ObjectKey, _ size: Int64?, in directory: String) async throws {
        guard let used = size, let room = try await VolumeFile.room(in: directory), room.freeBytes < used else {
            return
        }
        throw Problem(
            .noSpace,
            "`\(directory)` has only \(room.freeBytes >> 20) MiB free, and volume `\(key)` contains \(used >> 20) MiB",
            hint: "free disk space at the backup destination, or keep fewer backups; existing backups are not "
                + "deleted")
    }

    // MARK: - Files

    private struct Written {
        var bytes: Int64
        /// Nil for files in a repository, which restic checks itself.
        var digest: String?
        var consistency: CopyConsistency?
    }

    private func copy(_ source: VolumeSource, to destination: BackupDestination, count: @Sendable (Int) -> Void)
        async throws -> Written
    {
        var written: Written
        switch destination {
        case .stream(let file): written = try await stream(source, to: file, count: count)
        case .files(let repository, let name):
            let host: String = "\(source.key.namespace).\(source.key.name)"
            let bytes: Int64 = try await repository.backUp(source, of: shared.snapshots, as: name, host: host) {
                count($0)
                try await permit()
            }
            written = Written(bytes: bytes)
        }
        written.consistency = try await shared.snapshots.review(source)
        return written
    }

    private func stream(_ source: VolumeSource, to file: any BackupTarget, count: @Sendable (Int) -> Void) async throws
        -> Written
    {
        var text: String = ""
        for _ in 0..<(source.snapshot == nil ? Self.tries : 1) {
            try await file.restart()
            try await permit()
            let session = try await shared.snapshots.open(source)
            do {
                return try await session.closing { try await write(session, to: file, count: count) }
            } catch let unread as Unread { text = unread.text }
        }
        _ = try await shared.snapshots.review(source)
        throw Problem(
            .conflict, "cannot read all files of volume `\(source.key)`: \(text)",
            hint: "move or delete the file that is named"
                + (source.snapshot == nil ? "; if programs change it during the backup, leave out --no-freeze" : ""))
    }

    private struct Unread: Error { var text: String }

    private func write(
        _ session: any ContainerSession, to file: any BackupTarget, count: @Sendable (Int) -> Void
    ) async throws -> Written {
        var (bytes, text, hash) = (Int64(0), "", SHA256())
        var permittedAt = ContinuousClock.now
        while let output = try await session.read() {
            try Task.checkCancellation()
            if ContinuousClock.now - permittedAt > .seconds(2) {
                try await permit()
                permittedAt = .now
            }
            switch output {
            case .output(let piece):
                try await file.write(piece)
                hash.update(data: piece)
                bytes += Int64(piece.count)
                count(piece.count)
            case .errorOutput(let piece): text = String((text + String(decoding: piece, as: UTF8.self)).prefix(1_000))
            case .ended(code: 0): return Written(bytes: bytes, digest: Hexadecimal.text(hash.finalize()))
            case .ended: throw Unread(text: text.split(separator: "\n").joined(separator: "; "))
            }
        }
        throw Unread(text: "reading was interrupted")
    }

    // MARK: - Commands

    /// The container that commands run in; nil when nothing uses the volume, so that its files are at rest.
    private func user(of key: ObjectKey) async throws -> TaskRow? {
        let tasks = try await state.read { try $0.tasks(mounting: [key.name], in: key.namespace) }
        guard !tasks.isEmpty else { return nil }
        let running = tasks.filter {
            $0.node == node.id && $0.status.state == .running && $0.status.container != nil && $0.status.pid != nil
        }
        guard let task = running.first(where: { $0.writableVolumes.contains(key) }) ?? running.first else {
            throw Problem(
                .conflict, "cannot run the backup command: app `\(tasks[0].app.name)` has no running container",
                hint: "hivemind why app \(tasks[0].app.argument)")
        }
        return task
    }

    /// Also when this node is told to stop meanwhile, or was before: the app would wait until it is back.
    private func runLast(_ command: String, in task: TaskRow) async throws {
        let last = Task { try await run(command, in: task) }
        try await withTaskCancellationHandler {
            try await last.value
        } onCancel: {
            Task {
                // Nobody cancels this one.
                try? await Timeout.sleep(for: Self.lastLimit)
                last.cancel()
            }
        }
    }

    private func run(_ command: String, in task: TaskRow) async throws {
        guard let container = task.status.container, let pid = task.status.pid else { return }
        let session = try await runtime.open(
            SessionSpec(
                container: container, pid: pid, address: task.address,
                purpose: .run(ProgramSpec(command: ["/bin/sh", "-c", command]))))
        let shown: Substring = HiddenValues.program(of: command).prefix(60)
        let ended: VolumeStream.Outcome? = try await session.closing { () -> VolumeStream.Outcome? in
            try await withThrowingTaskGroup(of: VolumeStream.Outcome?.self) { group in
                defer { group.cancelAll() }
                group.addTask { try await VolumeStream.outcome(of: session) }
                group.addTask {
                    // Cancelled, it is closed at once: whoever reads it waits for nothing else.
                    try? await Timeout.sleep(for: Self.commandLimit)
                    await session.close()
                    return nil
                }
                return try await group.next() ?? nil
            }
        }
        let hint = "test the command in a shell: hivemind shell \(task.app.argument)"
        guard let outcome = ended else {
            try Task.checkCancellation()
            throw Problem(.timeout, "`\(shown)` timed out after 1 hour", hint: hint)
        }
        guard outcome.code == 0 else {
            let text = await places.seal.filter(for: task.id, withVariables: true).hide(in: outcome.text)
            throw Problem(
                .conflict,
                "`\(shown)` exited with code "
                    + "\(outcome.code)\(text.isEmpty ? "" : ": \(text.prefix(500))")",
                hint: hint)
        }
    }
}
