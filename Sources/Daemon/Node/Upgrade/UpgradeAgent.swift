// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import ClusterMembership
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Logging
internal import Model
internal import Raft
internal import Replication
internal import ServiceLifecycle
internal import Store

/// One node's side of an upgrade: it holds the lock and the packages, and stops the node for the new daemon.
package actor UpgradeAgent: Service {
    package nonisolated let coordinator: UpgradeCoordinator
    nonisolated let backend: NodeBackend
    private let files: UpgradeFiles
    private let dataDirectory: String
    private let stableMilliseconds: Int64
    private let stopNode: @Sendable () -> Void
    private let restarts = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingOldest(1))
    private let starts: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
        AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingOldest(1))

    private var lock: UpgradeLock?
    private var renewedAt: Int64 = Clock.monotonic()
    private var renewals: Int = 0
    /// Steps that are using the files.
    private var jobs: Int = 0
    private var hasFiles: Bool
    private var isRestarting: Bool = UpgradeProcess.isOnTrial
    private var failure: String?
    private var uploaded: [String: StagedPackage] = [:]
    private var prepared: StagedPackage?

    /// - Parameters:
    ///   - minHealthy: how long a new daemon must stay healthy; at most five seconds count.
    ///   - stopNode: ends the node's services.
    package init(
        backend: NodeBackend, dataDirectory: String, minHealthy: Duration, stopNode: @escaping @Sendable () -> Void
    ) {
        let files = UpgradeFiles(dataDirectory: dataDirectory)
        coordinator = UpgradeCoordinator(backend: backend, dataDirectory: dataDirectory)
        self.backend = backend
        self.files = files
        self.dataDirectory = dataDirectory
        self.stopNode = stopNode
        stableMilliseconds = Int64(min(minHealthy, .seconds(5)) / .milliseconds(1))
        lock = files.read(UpgradeLock.self, files.lock)
        hasFiles = pathExists(files.work)
        if !UpgradeProcess.isOnTrial, let attempt = files.read(UpgradeFiles.Attempt.self, files.attempt) {
            failure = attempt.failure ?? "the daemon was stopped during the upgrade"
        }
    }

    /// Makes the node answer the calls of an upgrade.
    package nonisolated func register() {
        backend.calls.register(UpgradeCall.self) { call, caller in try await self.answer(call, from: caller) }
    }

    private func answer(_ call: UpgradeCall, from caller: UInt64) async throws -> UpgradeCall.Answer {
        switch call {
        case .upgradeReport: return UpgradeCall.Answer(report: await report(), run: await coordinator.progress)
        case .beginUpgrade(let new): try await begin(new)
        case .renewUpgrade(let id):
            try require(id)
            (renewedAt, renewals) = (Clock.monotonic(), renewals + 1)
        case .storePackage(let request, let upload):
            try requireOwnCall(from: caller)
            return UpgradeCall.Answer(package: try await store(upload, request))
        case .locatePackage(let request): return UpgradeCall.Answer(file: try uploadedFile(request))
        case .receivePackage(let request, let bytes, let offset, let data):
            try await job(request.lock) { [files] in
                if offset == 0 { _ = try files.makePlace(for: request.sha256, bytes: bytes) }
                try UpgradeFiles.write(data, to: files.file(of: request.sha256), at: offset)
            }
        case .prepareUpgrade(let request): return UpgradeCall.Answer(package: try await prepare(request))
        case .startUpgrade(let request): try await start(request)
        case .expectRestart(let milliseconds):
            if let node = try await backend.nodeRows().first(where: { $0.member == caller }) {
                backend.membership.duties?.expectRestart(of: node.id, milliseconds: min(milliseconds, 900_000))
            }
        case .endUpgrade(let id): if lock?.id == id { await release() }
        case .addPackage(let upload, let sha256):
            try requireOwnCall(from: caller)
            return UpgradeCall.Answer(upload: try await coordinator.add(upload, expecting: sha256))
        case .runUpgrade(let request):
            try requireOwnCall(from: caller)
            return UpgradeCall.Answer(run: try await coordinator.start(request))
        case .cancelUpgrade: await coordinator.cancel()
        }
        return UpgradeCall.Answer()
    }

    private func requireOwnCall(from caller: UInt64) throws(Problem) {
        guard caller == backend.core.member else { throw Problem(.forbidden, "the upload is on another node") }
    }

    // MARK: - Status

    private func report() async -> UpgradeReport {
        let fault: String? = await fault()
        let (needsDeb, installed): (Bool, String?) = await Thread.value { [files] in
            let record: UpgradeFiles.Installed? = files.read(UpgradeFiles.Installed.self, files.installed)
            return (
                Installation.current.isOwnedByDpkg, record?.stamp == Installation.runningStamp ? record?.sha256 : nil
            )
        }
        var report = UpgradeReport(
            architecture: NodePlatform.ownArchitecture, needsDeb: needsDeb,
            newestLevel: FeatureLevel.newest.rawValue)
        report.phase = isRestarting ? .restarting : jobs > 0 ? .preparing : .idle
        (report.fault, report.installed, report.failure) = (fault, installed, failure)
        (report.lockIdleMilliseconds, report.lockRenewals) = (lock.map { _ in Clock.monotonic() - renewedAt }, renewals)
        return report
    }

    /// Why this node is not healthy.
    private func fault() async -> String? {
        guard await backend.effects.runtime.info().isReady else { return "the container runtime is not responding" }
        if let halted = backend.core.status.state.halted { return "it has stopped applying changes: \(halted)" }
        guard (try? await backend.core.readBarrier(deadline: .seconds(2))) != nil else {
            return "it has not caught up with a leader"
        }
        guard await backend.isReady() else { return "it has not taken over its containers" }
        let own: NodeID = backend.identity.id
        guard let row = try? await backend.state.read({ try $0.node(own) }), row.liveness == .ready else {
            return "the leader does not see it as ready"
        }
        return UpgradeProcess.isOnTrial || row.version == BuildInfo.version ? nil : "its version is not recorded yet"
    }

    // MARK: - The lock

    private func begin(_ new: UpgradeLock) async throws {
        let isHeld: Bool = lock != nil && Clock.monotonic() - renewedAt < UpgradeLock.staleMilliseconds
        guard !isHeld, jobs == 0, !isRestarting else {
            throw Problem(.conflict, "another upgrade is in progress", hint: "wait until it has finished")
        }
        (lock, renewedAt, failure, uploaded, prepared) = (new, Clock.monotonic(), nil, [:], nil)
        starts.continuation.yield()
        try await job(new.id) { [files] in
            try UpgradeFiles.remove(files.work)
            try files.write(new, files.lock)
        }
    }

    @discardableResult
    private func require(_ id: String) throws(Problem) -> UpgradeLock {
        guard let lock, lock.id == id else {
            throw Problem(
                .conflict, "this upgrade does not hold the lock: it expired, or another upgrade took over",
                hint: "run the command again")
        }
        return lock
    }

    private func job<Value: Sendable>(_ id: String, _ work: @escaping @Sendable () throws -> Value) async throws
        -> Value
    {
        try require(id)
        guard !isRestarting else { throw Problem(.conflict, "the node is restarting for an upgrade") }
        (jobs, hasFiles) = (jobs + 1, true)
        defer { jobs -= 1 }
        let value: Value
        do { value = try await blocking(work) } catch let error as APIServerError {
            throw Problem(error.errno == ENOSPC ? .noSpace : .conflict, error.message)
        }
        try require(id)
        return value
    }

    private func release() async {
        lock = nil
        unlink(files.lock)
        await cleanUp()
    }

    private func cleanUp() async {
        guard hasFiles, lock == nil, jobs == 0, !isRestarting else { return }
        (jobs, hasFiles, failure, uploaded, prepared) = (1, false, nil, [:], nil)
        defer { jobs -= 1 }
        do {
            try await blocking { [files] in
                Installation.current.deletePreviousPrograms()
                try UpgradeFiles.remove(files.work)
            }
        } catch { backend.log.warning("cannot delete the files of the upgrade", metadata: ["error": "\(error)"]) }
    }

    // MARK: - Packages

    private func store(_ upload: String, _ request: NodeUpgradeRequest) async throws -> UpgradePackage {
        let level: FeatureLevel = try await backend.state.read { try $0.meta().level }
        let package: StagedPackage = try await job(request.lock) { [files] in
            let file: String = try files.makePlace(for: request.sha256, bytes: UpgradeFiles.size(of: upload) ?? 0)
            try FileManager.default.moveItem(atPath: upload, toPath: file)
            return try StagedPackage(unpacking: file, sha256: request.sha256, level: level)
        }
        uploaded[request.sha256] = package
        return package.view
    }

    private func uploadedFile(_ request: NodeUpgradeRequest) throws(Problem) -> String {
        try require(request.lock)
        guard let package = uploaded[request.sha256] else {
            throw Problem(.notFound, "the package was not uploaded to this node", hint: "run the command again")
        }
        return package.file
    }

    private func prepare(_ request: NodeUpgradeRequest) async throws -> UpgradePackage {
        let timeout: Int64 = try require(request.lock).timeoutMilliseconds
        let level: FeatureLevel = try await backend.state.read { try $0.meta().level }
        let known: StagedPackage? = uploaded[request.sha256]
        let package: StagedPackage = try await job(request.lock) { [files, dataDirectory] in
            var package: StagedPackage =
                try known
                ?? StagedPackage(unpacking: files.file(of: request.sha256), sha256: request.sha256, level: level)
            package.view = try PackageTest(package: package, dataDirectory: dataDirectory, timeoutMilliseconds: timeout)
                .run(level: level)
            return package
        }
        prepared = package.view.failure == nil ? package : nil
        return package.view
    }

    // MARK: - Restarting

    private func start(_ request: NodeUpgradeRequest) async throws {
        let lock: UpgradeLock = try require(request.lock)
        guard let package = prepared, package.view.sha256 == request.sha256 else {
            throw Problem(.conflict, "the package is not prepared on this node", hint: "run the command again")
        }
        // The client has checked the others too, but one may have failed since, and a quorum may need this node.
        if let silent = try await announce(lock.silenceMilliseconds).first {
            _ = try await announce(0)
            throw Problem(.conflict, "node `\(silent)` is not responding", hint: "start its daemon, then try again")
        }
        let attempt = UpgradeFiles.Attempt(
            package: package, timeoutMilliseconds: lock.timeoutMilliseconds, stableMilliseconds: stableMilliseconds)
        try await job(request.lock) { [files] in try files.write(attempt, files.attempt) }
        isRestarting = true
        restarts.continuation.yield()
    }

    /// Starts the running program again. Without an attempt in the files, `UpgradeSupervisor` does nothing else.
    func restart() async throws {
        guard lock == nil, !isRestarting, !hasFiles else { throw Problem(.busy, "an upgrade is in progress") }
        let silent: [String] = try await announce(30_000)
        let voters: [NodeRow] = try await backend.nodeRows().filter { $0.role == .voter }
        if let voter = voters.first(where: { silent.contains($0.name) }) {
            _ = try await announce(0)
            throw Problem(.conflict, "the quorum may need this node, because node `\(voter.name)` is not responding")
        }
        isRestarting = true
        restarts.continuation.yield()
    }

    /// Tells all other nodes, because any of them may become the leader.
    /// - Returns: the names of those that did not respond.
    private func announce(_ milliseconds: Int64) async throws -> [String] {
        try await backend.calls.askOthers(UpgradeCall.expectRestart(milliseconds: milliseconds), deadline: .seconds(5))
            .filter { (try? $0.answer.get()) == nil }.map(\.node.name)
    }

    private func leave() async throws {
        if backend.core.status.consensus.isLeader { _ = await backend.core.handOver() }
        try await ListeningSockets.drain()
        UpgradeProcess.markLeaving()
        stopNode()
    }

    // MARK: - The service

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            await withDiscardingTaskGroup { group in
                // These loops throw only when they are cancelled.
                group.addTask { try? await self.keepHouse() }
                group.addTask { try? await self.awaitRestart() }
                if UpgradeProcess.hasResumed { group.addTask { try? await self.resume() } }
                guard UpgradeProcess.isOnTrial else { return }
                group.addTask { try? await self.reportHealth() }
                group.addTask { try? await self.repeatAnnouncement() }
            }
        }
    }

    private func awaitRestart() async throws {
        for await _ in restarts.stream {
            if !UpgradeProcess.isOnTrial { backend.log.notice("restarting the daemon; containers keep running") }
            try await leave()
        }
    }

    private func resume() async throws {
        while await fault() != nil { try await Task.sleep(for: .milliseconds(20)) }
        ListeningSockets.hold(milliseconds: 0)
        // From now on, silence means that the node has failed.
        _ = try? await announce(3_000)
    }

    private func keepHouse() async throws {
        for round in 0... {
            guard await Clock.tick(every: .seconds(2)) else { return }
            UpgradeProcess.reapInheritedChildren()
            guard !isRestarting else { continue }
            if round == 15 { ListeningSockets.closeUnused() }
            // The client is silent while the node that it talks to restarts.
            if let lock, Clock.monotonic() - renewedAt > lock.silenceMilliseconds { await release() }
            await cleanUp()
            guard round >= 15, lock == nil, !hasFiles, !UpgradeProcess.hasInheritedChildren else { continue }
            // Nothing is left to do until the next upgrade takes the lock.
            for await _ in starts.stream { break }
        }
    }

    private func reportHealth() async throws {
        while !TrialLink.isStopRequested {
            let fault: String? = await fault()
            if fault == nil { ListeningSockets.hold(milliseconds: 0) }
            TrialLink.report(fault: fault)
            try await Task.sleep(for: .milliseconds(50))
        }
        restarts.continuation.yield()
    }

    /// The installation takes time, and another restart follows it.
    private func repeatAnnouncement() async throws {
        let milliseconds: Int64 = lock?.silenceMilliseconds ?? 30_000
        while true {
            try await Task.sleep(for: .seconds(5))
            _ = try? await announce(milliseconds)
        }
    }
}
