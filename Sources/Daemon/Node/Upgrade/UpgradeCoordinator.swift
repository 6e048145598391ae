// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Logging
internal import Model
internal import Replication
internal import ServiceLifecycle

/// Runs a whole upgrade on the node that received the packages, so that it needs no client.
///
/// This node restarts too. It therefore keeps the run in a file, and each of its next daemons continues from there.
package actor UpgradeCoordinator: Service {
    private static let notesMax: Int = 100

    private let backend: NodeBackend
    private let files: UpgradeFiles
    private let starts = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingOldest(1))

    private var current: UpgradeFiles.Run?
    /// The checksums of the uploaded packages, oldest first.
    private var uploads: [String] = []
    private var task: Task<UpgradeResult, any Error>?
    /// Tells a cancellation by a user from the end of this daemon.
    private var isCancelled: Bool = false

    package init(backend: NodeBackend, dataDirectory: String) {
        let files = UpgradeFiles(dataDirectory: dataDirectory)
        self.backend = backend
        self.files = files
        current = files.read(UpgradeFiles.Run.self, files.run)
    }

    var progress: UpgradeProgress? { current?.progress }

    // MARK: - Requests

    /// Takes over an uploaded file.
    func add(_ upload: String, expecting expected: String?) async throws -> UpgradeUpload {
        let sha256: String = try await blocking { try UpgradeFiles.sha256(of: upload) }
        guard expected?.lowercased() ?? sha256 == sha256 else {
            throw Problem(
                .badRequest, "checksum mismatch: the package has \(sha256)",
                hint: "download the package again; nothing was changed"
            ).at("sha256")
        }
        try requireIdle()
        uploads.removeAll { $0 == sha256 }
        if uploads.count == UpgradePackage.countMax { unlink(files.upload(uploads.removeFirst())) }
        try ensureDirectory(files.directory, mode: 0o700)
        try ensureDirectory(files.uploads, mode: 0o700)
        guard rename(upload, files.upload(sha256)) == 0 else {
            throw Problem(.conflict, "cannot store the package: \(errorText(errno))")
        }
        uploads.append(sha256)
        return UpgradeUpload(sha256: sha256)
    }

    func start(_ request: UpgradeRequest) throws -> UpgradeProgress {
        let lock = UpgradeLock(id: newID(), timeoutMilliseconds: request.timeoutMilliseconds ?? 30_000)
        guard UpgradeLock.timeoutRange.contains(lock.timeoutMilliseconds) else {
            throw Problem(.badRequest, "the timeout must be between 1 second and 10 minutes").at("timeout_milliseconds")
        }
        try requireIdle()
        guard !request.packages.isEmpty, request.packages.allSatisfy(uploads.contains) else {
            throw Problem(
                .badRequest, "the upgrade names no package, or one that this node does not have",
                hint: "upload up to \(UpgradePackage.countMax) packages to this node first"
            ).at("packages")
        }
        let progress = UpgradeProgress(
            node: backend.identity.name, dryRun: request.dryRun == true, startedAt: Clock.now())
        let run = UpgradeFiles.Run(progress: progress, lock: lock, packages: uploads.filter(request.packages.contains))
        try files.write(run, files.run)
        (current, isCancelled) = (run, false)
        starts.continuation.yield()
        return progress
    }

    /// A node that is restarting still finishes or rolls back.
    func cancel() {
        guard progress?.state == .running else { return }
        isCancelled = true
        task?.cancel()
    }

    private func requireIdle() throws(Problem) {
        guard progress?.state == .running else { return }
        throw Problem(.conflict, "another upgrade is in progress", hint: "wait until it has finished")
    }

    // MARK: - The run

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            await resume()
            for await _ in starts.stream { await carryOut() }
        }
    }

    private func resume() async {
        // `start` may have come first.
        guard uploads.isEmpty else { return }
        guard progress?.state == .running else { return deleteUploads() }
        guard current?.checkpoint == nil else { return await carryOut() }
        finish(.failed, "the daemon stopped before any node was upgraded", hint: "start the upgrade again")
    }

    private func carryOut() async {
        guard let run = current, run.progress.state == .running else { return }
        let steps = Steps(coordinator: self, routes: UpgradeRoutes(backend: backend), run: run, files: files)
        let sequence = UpgradeSequence(steps: steps, lock: run.lock, isDryRun: run.progress.dryRun)
        let task = Task {
            if let checkpoint = run.checkpoint {
                try await sequence.resume(checkpoint)
            } else {
                try await sequence.perform()
            }
        }
        self.task = task
        if isCancelled { task.cancel() }
        switch await withTaskCancellationHandler(operation: { await task.result }, onCancel: { task.cancel() }) {
        case .success(let result):
            current?.progress.result = result
            finish(.done)
        case .failure where isCancelled: finish(.cancelled)
        case .failure where Task.isCancelled: break
        case .failure(let failure as UpgradeSequence.Failure): finish(.failed, failure.message, hint: failure.hint)
        case .failure(let error): finish(.failed, failureText(error), hint: (error as? Problem)?.hint)
        }
    }

    private func finish(_ state: UpgradeProgress.State, _ error: String? = nil, hint: String? = nil) {
        current?.progress.state = state
        current?.progress.error = error
        current?.progress.hint = hint
        backend.log.notice("the upgrade has ended", metadata: ["state": "\(state)", "error": "\(error ?? "")"])
        deleteUploads()
        do { try files.write(current, files.run) } catch {
            backend.log.warning("cannot record the end of the upgrade", metadata: ["error": "\(error)"])
        }
    }

    private func deleteUploads() {
        uploads = []
        do { try UpgradeFiles.remove(files.uploads) } catch {
            backend.log.warning("cannot delete the uploaded packages", metadata: ["error": "\(error)"])
        }
    }

    private func note(_ text: String) {
        guard let notes = progress?.notes else { return }
        current?.progress.notes = (notes + [text]).suffix(Self.notesMax)
    }

    private func save(_ checkpoint: UpgradeSequence.Checkpoint) throws {
        current?.checkpoint = checkpoint
        try files.write(current, files.run)
    }

    private struct Steps: UpgradeSteps {
        let coordinator: UpgradeCoordinator
        let routes: UpgradeRoutes
        let run: UpgradeFiles.Run
        let files: UpgradeFiles

        func status() async throws -> UpgradeView { try await routes.view() }
        func begin() async throws { try await routes.begin(run.lock) }
        func renew() async { try? await routes.renew(run.lock.id) }

        func end(isInterrupted: Bool) async {
            // The next daemon of this node needs the lock.
            if isInterrupted, await !coordinator.isCancelled { return }
            try? await routes.end(run.lock.id)
        }

        func storePackages() async throws -> [UpgradePackage] {
            var packages: [UpgradePackage] = []
            for sha256 in run.packages {
                packages.append(try await routes.store(files.upload(sha256), request(sha256)))
            }
            return packages
        }

        func prepare(_ node: String, sha256: String) async throws -> UpgradePackage {
            try await routes.prepare(node, request(sha256))
        }

        func saveSnapshot() async throws -> String { try await ClusterSnapshots(routes.backend).takeSnapshot().path }
        func start(_ node: String, sha256: String) async throws { try await routes.start(node, request(sha256)) }
        func transientReason(of error: any Error) -> String? { failureText(error) }
        func note(_ text: String) async { await coordinator.note(text) }
        func save(_ checkpoint: UpgradeSequence.Checkpoint) async throws { try await coordinator.save(checkpoint) }

        private func request(_ sha256: String) -> NodeUpgradeRequest {
            NodeUpgradeRequest(lock: run.lock.id, sha256: sha256)
        }
    }
}
