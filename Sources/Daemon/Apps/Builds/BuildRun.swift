// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
internal import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import Logging
internal import Model
internal import Replication
internal import Store

/// The life of a build's job: waits for the quota, starts the job, keeps it alive, and ends it in every case.
struct BuildRun: Sendable {
    private static let heartbeat: Duration = .seconds(5)
    /// How long a job waits for the node that has its cache.
    private static let patienceMilliseconds: Int64 = 5_000

    let backend: NodeBackend
    let request: BuildRequest
    /// The digest of the builder's image.
    let digest: String
    let log: BuildLog

    func perform(_ work: @escaping @Sendable (BuildSteps) async throws -> Void) async throws {
        // The caller could not create this job itself, and cannot choose any of its privileged settings.
        try await Authority.duty("builds").perform {
            for node in [try await cachingNode(), nil, nil] where try await attempt(on: node, work) { return }
            throw Problem(
                .runtimeUnavailable, "the build's job did not start in three attempts, because its nodes went down",
                hint: "see `hivemind node ls`")
        }
    }

    /// - Returns: false if no node took the job.
    private func attempt(on node: NodeID?, _ work: @escaping @Sendable (BuildSteps) async throws -> Void) async throws
        -> Bool
    {
        var spec: JobSpec = try await admittedSpec(on: node)
        if try await backend.state.read({ try $0.meta().level >= .level7 }) {
            spec.service.options?.cpuShares = BuildJob.cpuShares
        }
        // A task of its own is not cancelled with the build, so the job is known and can be ended.
        let key: ObjectKey = try await Task { [spec] in
            try await Jobs(backend).runOwnJob(spec, named: BuildJob.name, in: request.namespace)
        }.value
        var steps: BuildSteps?
        do {
            if let task = try await runningTask(of: key, isPinned: node != nil) {
                let started: BuildSteps = BuildSteps(backend: backend, task: task)
                steps = started
                try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { group.cancelAll() }
                    group.addTask { try await work(started) }
                    group.addTask { try await watch(key, started) }
                    try await group.next()
                }
            }
        } catch {
            let finishing: BuildSteps? = Task.isCancelled ? nil : steps
            let row: JobRow? = await Task { await end(key, finishing, code: 1) }.value
            // A step that fails because its container has ended does not know the cause.
            if let row, row.state == .cancelled || row.exitCode != 1, finishing != nil { throw Self.failure(of: row) }
            throw error
        }
        _ = await Task { [steps] in await end(key, steps, code: 0) }.value
        return steps != nil
    }

    private func admittedSpec(on node: NodeID?) async throws -> JobSpec {
        let namespace: String = request.namespace
        var isWaiting: Bool = false
        while true {
            let (quota, use): (NamespaceQuota?, NamespaceUse) = try await backend.state.read { view in
                let quota: NamespaceQuota? = try view.quota(of: namespace)?.limits
                return (quota, quota == nil ? NamespaceUse() : try view.use(of: namespace))
            }
            let spec: JobSpec = BuildJob.spec(
                request, digest: digest, resources: BuildJob.resources(request, quota: quota, use: use), node: node,
                now: Clock.monotonic())
            guard let refusal = quota?.refusal(in: namespace, before: use, after: use.adding(spec, id: BuildJob.name))
            else { return spec }
            guard BuildJob.isCounted(in: use) else {
                throw Problem(.conflict, "cannot start the build: \(refusal.detail)", hint: refusal.hint)
            }
            if !isWaiting { try await log("waiting for another build to finish: \(refusal.detail)\n") }
            isWaiting = true
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// The node of the last build with the same cache.
    private func cachingNode() async throws -> NodeID? {
        try await backend.state.read { view in
            for job in try view.jobs(namespace: request.namespace, name: BuildJob.name, limit: 100)
            where job.spec.service.labels[BuildCache.label] == request.cacheKey {
                guard let task = try view.tasks(app: job.key).last else { continue }
                let node: NodeRow? = try view.node(task.node)
                return node?.liveness == .ready && node?.availability == .active ? task.node : nil
            }
            return nil
        }
    }

    /// - Returns: nil if the job is pinned to a node that does not take it, or if its node went down before the start.
    private func runningTask(of key: ObjectKey, isPinned: Bool) async throws -> TaskID? {
        var (polls, shown): (Int64, String?) = (0, nil)
        var unplacedSince: Int64?
        while true {
            let (row, tasks): (JobRow?, [TaskRow]) = try await backend.state.read {
                (try $0.job(key), try $0.tasks(app: key))
            }
            // A new leader does not know yet that the old one is down, and may choose it.
            if row?.reason?.code == .nodeLost { return nil }
            guard let row, !row.state.isEnded else { throw Self.failure(of: row) }
            if let task = tasks.first(where: { $0.status.state == .running && $0.status.pid != nil }) {
                let node: String? = try await backend.state.read { try $0.node(task.node)?.name }
                try await log("the build runs as job \(key.name) on node \(node ?? task.node.raw)\n")
                return task.id
            }
            unplacedSince = row.state == .running && tasks.isEmpty ? unplacedSince ?? Clock.monotonic() : nil
            if isPinned, let unplacedSince, Clock.monotonic() - unplacedSince > Self.patienceMilliseconds { return nil }
            polls += 1
            if polls % 30 == 0, let reason = try await Jobs(backend).job(key).reason?.message, reason != shown {
                shown = reason
                try await log("job \(key.name) has not started yet: \(reason)\n")
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Sends heartbeats, and throws when the job or its task has ended.
    private func watch(_ key: ObjectKey, _ steps: BuildSteps) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                while true {
                    try await Task.sleep(for: Self.heartbeat)
                    // The job survives five lost heartbeats.
                    try? await steps.control(["beat"])
                }
            }
            while true {
                try await Task.sleep(for: .seconds(1))
                let (row, goal): (JobRow?, TaskGoal?) = try await backend.state.read {
                    (try $0.job(key), try $0.task(steps.task)?.goal)
                }
                if row?.state.isEnded != false { throw Self.failure(of: row) }
                if goal != .run { throw Problem(.runtimeUnavailable, "job `\(key.name)` has lost its node") }
            }
        }
    }

    /// - Parameter steps: nil cancels the job.
    /// - Returns: the job, unless this call had to cancel it.
    private func end(_ key: ObjectKey, _ steps: BuildSteps?, code: Int) async -> JobRow? {
        // The container may end before the step reports its own end, and its node may not answer.
        let finishing: Task<Void, Never> = Task { try? await steps?.control(["finish", "\(code)"]) }
        defer { finishing.cancel() }
        do {
            for _ in 0..<(steps == nil ? 1 : 100) {
                let row: JobRow? = try await backend.state.read { try $0.job(key) }
                if row?.state.isEnded != false { return row }
                try await Task.sleep(for: .milliseconds(100))
            }
            _ = try await Jobs(backend).cancelJob(key)
        } catch {
            // The job ends without heartbeats.
            backend.log.debug("cannot cancel a build", metadata: ["job": "\(key)", "error": "\(failureText(error))"])
        }
        return nil
    }

    private static func failure(of job: JobRow?) -> Problem {
        guard let job else { return Problem(.conflict, "the job of the build was deleted") }
        if job.exitCode == BuilderScript.diskFull {
            return Problem(
                .runtimeUnavailable, "the disk of the node that runs job `\(job.key.name)` is nearly full",
                hint: "free disk space with `hivemind system prune`")
        }
        return Problem(
            .runtimeUnavailable,
            "the build in job `\(job.key.name)` did not finish: \(job.reason?.message ?? job.state.rawValue)",
            hint: "see `hivemind job info \(job.key.name) --namespace \(job.key.namespace)`")
    }
}
