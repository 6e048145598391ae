// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
package import Images
internal import Logging
internal import Model
internal import Replication
internal import ServiceLifecycle
internal import SourcePlan
internal import Store
internal import Synchronization

/// Runs the work that `SourceSchedule` chooses while this node leads. On every node it removes unused caches and built images.
package final class SourceController: Service {
    private static let cleaningMilliseconds: Int64 = 600_000
    /// Longer than any deploy, whose images are unused until its last build has ended.
    private static let unusedImageMilliseconds: Int64 = 86_400_000

    private let store: SourceStore
    private let api: LocalAPI
    private let workspace: Workspace
    private let disk: NodeDisk
    private let clock: MedianClock = MedianClock()
    private let schedule = Mutex(SourceSchedule())
    private let tasks = Mutex<[SourceSchedule.Slot: Task<Void, Never>]>([:])
    /// Decoded records by key, because most ticks find no change.
    private let decoded = Mutex<[ObjectKey: (version: UInt64, source: Source)]>([:])

    private var backend: NodeBackend { store.backend }

    /// Also makes the node accept the webhooks that other nodes forward.
    package init(backend: NodeBackend, routes: RouteTable, metrics: APIMetrics, disk: NodeDisk, dataDirectory: String) {
        store = SourceStore(backend: backend)
        api = LocalAPI(routes: routes, node: backend, metrics: metrics, logger: backend.log)
        workspace = Workspace(dataDirectory: dataDirectory)
        self.disk = disk
        backend.calls.register(SourceCall.self) { [self] call, _ in
            switch call {
            case .sourceClock: return SourceCall.Answer(now: Clock.now())
            case .sourceWebhook(let webhook):
                try await Authority.duty("git sources").perform { try await webhook.verify(store) }
                schedule.withLock { $0.requestCheck(of: webhook.app) }
                return SourceCall.Answer()
            }
        }
    }

    package func run() async throws {
        await Authority.duty("git sources").performUntilShutdown { [self] in
            var cleaningAt: Int64 = 0
            while true {
                do { try await Task.sleep(for: .milliseconds(decoded.withLock { $0.isEmpty } ? 2_000 : 500)) } catch {
                    return
                }
                if Clock.monotonic() >= cleaningAt, schedule.withLock({ $0.isIdle }) {
                    await logging("cannot remove unused builds") { try await clean(images: cleaningAt > 0) }
                    cleaningAt = Clock.monotonic() + Self.cleaningMilliseconds
                }
                await logging("cannot read the git sources") { try await tick() }
            }
        }
        let running: [Task<Void, Never>] = tasks.withLock { Array($0.values) }
        for task in running { task.cancel() }
        for task in running { await task.value }
    }

    private func tick() async throws {
        // Read before the records: work that ends later is then too recent to start again from an outdated record.
        let now: Int64 = Clock.monotonic()
        let (sources, paused): ([Source], Set<ObjectKey>) =
            backend.core.consensus.status.isReady ? try await read() : ([], [])
        let (start, cancel) = schedule.withLock { $0.step(sources, paused: paused, now: now) }
        tasks.withLock { tasks in
            for slot in cancel { tasks[slot]?.cancel() }
            for work in start { tasks[work.slot] = Task { await self.perform(work) } }
        }
        for source in sources where source.deployments.count > 1 {
            let time: Timestamp = try await clock.now(backend.calls)
            var retired: Source = source
            retired.retirePreviews(now: time)
            if retired != source { try await store.update(source) { $0.retirePreviews(now: time) } }
        }
    }

    private func read() async throws -> ([Source], Set<ObjectKey>) {
        try await backend.state.read { [self] view in
            let known: [ObjectKey: (version: UInt64, source: Source)] = decoded.withLock { $0 }
            var current: [ObjectKey: (version: UInt64, source: Source)] = [:]
            for (key, version) in try view.versions(SourceStore.records) {
                // An unreadable source does not stop the others. Its own routes report the error.
                current[key] =
                    known[key]?.version == version
                    ? known[key] : (try? view.get(SourceStore.records, key)).map { (version, $0.value) }
            }
            decoded.withLock { [current] in $0 = current }
            let sources: [Source] = current.values.map(\.source)
            let waiting: [Deployment] = sources.flatMap(\.deployments).filter {
                $0.head != $0.attempted || $0.failure != nil
            }
            return (sources, Set(try waiting.filter { try view.pause(of: $0) != nil }.map(\.app)))
        }
    }

    private func perform(_ work: SourceSchedule.Work) async {
        await logging("cannot update a git source") {
            guard case .change(let app) = work.slot, let deployment: Deployment = work.source[app] else {
                return try await check(work.source)
            }
            if deployment.phase == .removing {
                try await PreviewRemoval(store: store, api: api, source: work.source, app: app).perform()
            } else {
                let isPaused: Bool = try await backend.state.read { try $0.pause(of: deployment) != nil }
                try await CommitRun(
                    store: store, routes: api.routes, workspace: workspace, source: work.source, deployment: deployment,
                    resumes: isPaused && deployment.revision != work.source.revision
                ).perform()
            }
        }
        tasks.withLock { $0[work.slot] = nil }
        schedule.withLock { $0.end(work.slot, now: Clock.monotonic()) }
    }

    private func check(_ source: Source) async throws {
        var knownHosts: String?
        let result: Result<Branches, SourceFailure>
        do {
            result = try await workspace.withDirectory("check \(source.key)") { directory in
                let git: GitClient = try await GitClient(source, store, in: directory)
                let branches: Branches = try await git.branches()
                knownHosts = git.knownHosts
                return .success(branches)
            }
        } catch { result = .failure(SourceFailure(error: error)) }
        let now: Timestamp = source.settings.previewDomain == nil ? Clock.now() : try await clock.now(backend.calls)
        try await store.update(source) { current in
            if current.revision == source.revision, current.settings.knownHosts == nil {
                current.settings.knownHosts = knownHosts
            }
            current.observe(result, revision: source.revision, now: now)
        }
    }

    private func clean(images: Bool) async throws {
        let sources: [Source] = try await backend.state.read { try $0.sources() }
        await workspace.clean(keeping: sources.flatMap(\.deployments).filter { $0.phase == .live }.map(\.app))
        guard images else { return }
        let now: Timestamp = Clock.now()
        let old: [ImageSummary] = try await disk.runtime.images().filter {
            $0.name.hasPrefix(CommitJob.imagePrefix) && now - ($0.createdAt ?? now) > Self.unusedImageMilliseconds
        }
        // Images of kept releases stay.
        if !old.isEmpty { _ = try await disk.remove(images: Set(old.map(\.name))) }
    }

    private func logging(_ message: Logger.Message, _ body: () async throws -> Void) async {
        do { try await body() } catch {
            if !Task.isCancelled { backend.log.warning(message, metadata: ["error": "\(failureText(error))"]) }
        }
    }
}
