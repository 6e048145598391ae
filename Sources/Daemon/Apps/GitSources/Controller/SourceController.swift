// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Builds
package import Control
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPClient
internal import Logging
internal import Model
package import Replication
package import SourcePlan
package import Store
internal import Synchronization

/// Checks repositories, deploys commits and removes previews, as `SourceSchedule` decides.
package final class SourceController: Controller {
    package enum Key: Hashable, Sendable {
        /// Starts and cancels the work of all sources, which share the limits for checks, builds and previews.
        case schedule
        case work(SourceSchedule.Slot)
    }

    private struct Job {
        let work: SourceSchedule.Work
        /// Nil until its key runs.
        var task: Task<Void, any Error>?
        var isCancelled: Bool = false
    }

    private struct State {
        var schedule: SourceSchedule = SourceSchedule()
        var jobs: [SourceSchedule.Slot: Job] = [:]
        /// Decoded records by key, because most of them have not changed since the last read.
        var decoded: [ObjectKey: (version: UInt64, source: Source)] = [:]
        /// The apps of these sources. When a user starts one, its deploys resume.
        var apps: Set<ObjectKey> = []
    }

    package static let name: String = "git_sources"
    /// The clocks of the nodes may be corrected while a preview waits for its end.
    private static let expiryCheckMilliseconds: Int64 = 30_000

    let workspace: Workspace
    private let store: SourceStore
    private let api: LocalAPI
    private let builder: Builder
    private let rollout: CommitRollout
    private let state: Mutex<State> = Mutex(State())

    var backend: NodeBackend { store.backend }

    /// Also makes the node accept the webhooks that other nodes forward. The node must also run a `SourceCleaner`.
    package init(
        backend: NodeBackend, routes: RouteTable, metrics: APIMetrics, builder: Builder, rollout: CommitRollout,
        dataDirectory: String
    ) {
        self.builder = builder
        self.rollout = rollout
        store = SourceStore(backend: backend)
        api = LocalAPI(routes: routes, node: backend, metrics: metrics, logger: backend.log)
        workspace = Workspace(dataDirectory: dataDirectory)
        backend.grants.register(SourceGrants(grants: backend.grants))
        backend.calls.register(SourceCall.self) { [self] call, member in
            switch call {
            case .openSourceVariables(let key, let ofPreviews):
                let variables = VariableStore(backend: store.backend, key: key, ofPreviews: ofPreviews)
                return SourceCall.Answer(text: try await variables.open(for: member))
            case .sourceWebhook(let webhook):
                try await Authority.duty("git sources").perform { try await webhook.verify(store) }
                state.withLock { $0.schedule.requestCheck(of: webhook.app) }
                wake(.schedule)
                return SourceCall.Answer()
            }
        }
    }

    /// The schedule starts fewer jobs than this and is fair between namespaces. Git and each deploy have their own deadlines.
    package var limits: WorkLimits {
        WorkLimits(workers: 32, workersPerNamespace: 15, deadline: nil, backoff: .seconds(2) ... .seconds(5))
    }

    package func allKeys(in view: StateView) throws -> [Key] {
        try view.span(SourceStore.records).count > 0 ? [.schedule] : []
    }

    package func keys(for touched: Touched, in view: StateView) -> [Key] {
        let apps = state.withLock { $0.apps }
        let isAppChanged = touched.events.contains {
            $0.kind == .app && apps.contains(ObjectKey(namespace: $0.namespace, name: $0.name))
        }
        return isAppChanged || !touched.keys(SourceStore.records).isEmpty ? [.schedule] : []
    }

    package func subject(of key: Key) -> ControllerSubject {
        switch key {
        case .schedule: .cluster
        case .work(.check(let app)), .work(.change(let app)): .app(app)
        }
    }

    package func reconcile(_ key: Key, _: inout Void, as leader: Authority) async throws -> NextRun {
        guard case .work(let slot) = key else { return try await schedule() }
        try await run(slot, as: leader)
        return .done
    }

    package func termEnded() async { state.withLock { $0 = State() } }

    private func wake(_ key: Key) { backend.controllers.wake(Self.self, key) }

    // MARK: - Scheduling

    private func schedule() async throws -> NextRun {
        // Read before the records: work that ends later is then too recent to start again from an outdated record.
        let now = Clock.monotonic()
        let (sources, paused) = try await read()
        let (started, wakeAt) = state.withLock { state -> ([SourceSchedule.Work], Int64?) in
            let (start, cancel) = state.schedule.step(sources, paused: paused, now: now)
            for slot in cancel {
                state.jobs[slot]?.isCancelled = true
                state.jobs[slot]?.task?.cancel()
            }
            for work in start { state.jobs[work.slot] = Job(work: work) }
            return (start, state.schedule.wakeAt)
        }
        for work in started { wake(.work(work.slot)) }
        let expiry = try await retirePreviews(of: sources)
        let waits = [expiry, wakeAt.map { $0 - Clock.monotonic() }].compactMap(\.self)
        return waits.min().map { .after(.milliseconds($0)) } ?? .done
    }

    /// - Returns: the milliseconds until another preview may have expired.
    private func retirePreviews(of sources: [Source]) async throws -> Int64? {
        var waits: [Int64] = []
        for source in sources where source.deployments.count > 1 {
            let time: Timestamp = Clock.now()
            var retired = source
            retired.retirePreviews(now: time)
            if retired != source {
                // A paused source deletes nothing until a user takes it over or deletes it.
                do { if !source.isDeleting { _ = try await store.owner(of: source) } } catch
                    where error.hasCode(.forbidden)
                {
                    continue
                }
                try await store.update(source) { $0.retirePreviews(now: time) }
            }
            waits += retired.deployments.filter { $0.phase == .live }.compactMap(\.expiresAt).map { $0 - time }
        }
        return waits.min().map { min($0, Self.expiryCheckMilliseconds) }
    }

    private func read() async throws -> ([Source], Set<ObjectKey>) {
        try await backend.state.read { [self] view in
            let known = state.withLock { $0.decoded }
            var current: [ObjectKey: (version: UInt64, source: Source)] = [:]
            for (key, version) in try view.versions(SourceStore.records) {
                // An unreadable source does not stop the others. Its own routes report the error.
                current[key] =
                    known[key]?.version == version
                    ? known[key] : (try? view.get(SourceStore.records, key)).map { (version, $0.value) }
            }
            let held: Set<String> = try view.namespacesHeldByImport()
            let sources: [Source] = current.filter { !held.contains($0.key.namespace) }.map(\.value.source)
            let deployments: [Deployment] = sources.flatMap(\.deployments)
            state.withLock { [current] in ($0.decoded, $0.apps) = (current, Set(deployments.map(\.app))) }
            let waiting: [Deployment] = deployments.filter { $0.head != $0.attempted || $0.failure != nil }
            return (sources, Set(try waiting.filter { try view.pause(of: $0) != nil }.map(\.app)))
        }
    }

    // MARK: - Work

    /// The work has a task of its own, so that the schedule can cancel it.
    private func run(_ slot: SourceSchedule.Slot, as leader: Authority) async throws {
        let task = state.withLock { state -> Task<Void, any Error>? in
            guard let job = state.jobs[slot] else { return nil }
            let task = Task<Void, any Error> { [work = job.work, isCancelled = job.isCancelled] in
                guard !isCancelled else { return }
                try await SourceController.withReaders(of: work.source.key.namespace) {
                    try await self.perform(work, as: leader)
                }
            }
            state.jobs[slot]?.task = task
            return task
        }
        guard let task else { return }
        let result = await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
        state.withLock { state in
            state.jobs[slot] = nil
            state.schedule.end(slot, now: Clock.monotonic())
        }
        wake(.schedule)
        if !task.isCancelled { try result.get() }
    }

    /// Counts the reads of `body` against a namespace, like those of its tokens.
    static func withReaders(of namespace: String, _ body: @Sendable () async throws -> Void) async throws {
        let member: Caller = Caller(kind: .token, name: "", role: .operator, namespace: namespace)
        try await member.withShare {
            // Deploys and builds choose their own share of the registries.
            try await HTTPClient.$share.withValue(nil) { try await body() }
        }
    }

    /// A failure of the repository or of a commit is stored in the source, and is not thrown.
    private func perform(_ work: SourceSchedule.Work, as leader: Authority) async throws {
        guard case .change(let app) = work.slot, let deployment: Deployment = work.source[app] else {
            return try await check(work.source)
        }
        if deployment.phase == .removing {
            try await PreviewRemoval(store: store, api: api, source: work.source, app: app).perform()
        } else {
            let isPaused: Bool = try await backend.state.read { try $0.pause(of: deployment) != nil }
            try await CommitRun(
                store: store, workspace: workspace, builder: builder, rollout: rollout, source: work.source,
                deployment: deployment,
                resumes: isPaused && deployment.revision != work.source.revision, leader: leader
            ).perform()
        }
    }

    private func check(_ source: Source) async throws {
        var knownHosts: String?
        let result: Result<Branches, SourceFailure>
        do {
            _ = try await store.owner(of: source)
            result = try await workspace.withDirectory { directory in
                let git: GitClient = try await GitClient(source, store, in: directory)
                let branches: Branches = try await git.branches(of: source)
                knownHosts = git.knownHosts
                return .success(branches)
            }
        } catch { result = .failure(SourceFailure(error: error)) }
        let now: Timestamp = Clock.now()
        try await store.update(source) { current in
            if current.revision == source.revision, current.settings.knownHosts == nil {
                current.settings.knownHosts = knownHosts
            }
            current.observe(result, revision: source.revision, now: now)
        }
    }
}
