// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Logging
internal import Model
internal import NodeAgent
internal import Programs
internal import Replication
internal import Store

/// The life of a builder's job on this node: waits for the quota, starts the job, keeps it alive, and ends it in every case.
struct BuilderRun: Sendable {
    /// How long a job waits for room on its node.
    private static let patienceMilliseconds: Int64 = 5_000

    let backend: NodeBackend
    let configuration: DaemonConfiguration
    let terms: BuildTerms
    let builder: WarmBuilder

    func perform() async {
        // The caller could not create this job itself, and cannot choose any of its privileged settings.
        await Authority.duty("builds").perform {
            var key: ObjectKey?
            do {
                let spec = try await admittedSpec()
                try await prepareCache()
                let job = try await Jobs(backend).runOwnJob(spec, named: BuildJob.name, in: terms.namespace)
                key = job
                try await run(job, memoryBytes: spec.service.resources.memoryBytes)
            } catch { builder.fail(error as? Problem ?? Problem(.runtimeUnavailable, failureText(error))) }
            if let key { await end(key) }
            builder.markEnded()
        }
    }

    private func admittedSpec() async throws -> JobSpec {
        guard let files = BuilderImage.nodeFiles else { throw Builder.missing(on: backend.identity.name) }
        let digest = try await BuilderImage.assemble(backend, try BuildDirectory(configuration))
        let namespace = terms.namespace
        while true {
            let (quota, use) = try await backend.state.read { view in
                let quota = try view.quota(of: namespace)?.limits
                return (quota, quota == nil ? NamespaceUse() : try view.use(of: namespace))
            }
            let resources = BuildJob.resources(terms.limits, quota: quota, use: use)
            var spec = BuildJob.spec(
                cacheKey: terms.cacheKey, digest: digest, files: files, resources: resources, node: backend.identity.id)
            spec.service.options?.cpuShares = BuildJob.cpuShares
            // An idle builder must not hold the quota or the memory that the deploy after the build needs.
            if quota != nil || resources != Resources() { builder.endWhenIdle() }
            guard let refusal = quota?.refusal(in: namespace, before: use, after: use.adding(spec, id: BuildJob.name))
            else { return spec }
            guard BuildJob.isCounted(in: use) else {
                throw Problem(.conflict, "cannot start the build: \(refusal.detail)", advice: refusal.advice)
            }
            try await wait(.milliseconds(500), showing: "waiting for another build to finish: \(refusal.detail)")
        }
    }

    /// Ends a builder that an earlier daemon has left, and writes the settings of `dockerd`.
    private func prepareCache() async throws {
        let cache = builder.cache
        try BuildCache.create(cache, in: configuration.dataDirectory)
        while await !Thread.value({ BuildCache.stopBuilder(of: cache) }) {
            try await wait(.zero, showing: "waiting for another build to finish")
        }
        for name in [BuildCache.stopFile, BuilderScript.socket] { unlink("\(cache)/\(name)") }
        let tenth = (DiskRoom(at: cache)?.totalBytes ?? 0) / 10
        let most = min(max(tenth, 1 << 30), 20 << 30)
        let collection: JSONValue = [
            "enabled": true, "defaultMaxUsedSpace": .text("\(most)"), "defaultReservedSpace": .text("\(most / 4)"),
            "defaultMinFreeSpace": .text("\(tenth)"),
        ]
        let proxies = Builder.proxies(for: terms.caller).map {
            ($0.key.lowercased().replacingBytes("_", with: "-"), JSONValue.text($0.value))
        }
        let settings: JSONValue = ["builder": ["gc": collection], "proxies": .object(Dictionary(proxies) { $1 })]
        guard BuildCache.write(settings.jsonText, to: "daemon.json", in: cache) else {
            throw APIServerError.system("write", "\(cache)/daemon.json", errno)
        }
    }

    private func run(_ key: ObjectKey, memoryBytes: Int64?) async throws {
        let task = try await runningTask(of: key)
        let mirror = try await BaseImageMirror(backend, pid: task.pid, cache: builder.cache)
        defer { mirror.close() }
        var polls = 0
        while !builder.isListening {
            polls += 1
            if polls % 20 == 0 { try await check(key, task.id) }
            try await wait(.milliseconds(10))
        }
        try await builder.forgetInterruptedTransfers()
        builder.markRunning(mirror, note: "the build runs as job \(key.name) on node \(backend.identity.name)")
        let supervisor = Supervisor(node: backend.identity.id, core: backend.core, log: backend.log)
        let watch = Task {
            await supervisor.watch(SupervisedBuilder(builder: builder, dockerd: builder.connect()?.server))
        }
        defer { watch.cancel() }
        while !builder.retireIfUnused() {
            if polls % 5 == 0, builder.isBusy {
                // If this fails, the previous limit stays, and the kernel still kills the build before any app.
                try? await (backend.effects.runtime as? ContainerdRuntime)?.limitToFreeMemory(
                    task.id, most: memoryBytes)
            }
            // The job ends after 30 seconds without this file, so a failed daemon needs no clean-up.
            if polls % 20 == 0 { BuildCache.write("", to: BuilderScript.heartbeat, in: builder.cache) }
            polls += 1
            try await check(key, task.id)
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func runningTask(of key: ObjectKey) async throws -> (id: TaskID, pid: Int32) {
        var unplacedSince: Int64?
        for polls in 1... {
            let (row, tasks) = try await backend.state.read { (try $0.job(key), try $0.tasks(app: key)) }
            guard let row, !row.state.isEnded else { throw Self.failure(of: row) }
            if let task = tasks.first(where: { $0.status.state == .running }), let pid = task.status.pid {
                return (task.id, Int32(clamping: pid))
            }
            unplacedSince = row.state == .running && tasks.isEmpty ? unplacedSince ?? Clock.monotonic() : nil
            let reason = polls % 100 == 0 ? try await Jobs(backend).job(key).reason?.message : nil
            if let reason, let unplacedSince, Clock.monotonic() - unplacedSince > Self.patienceMilliseconds {
                throw Problem(
                    .runtimeUnavailable, "node `\(backend.identity.name)` cannot run the builder: \(reason)",
                    hint: "free memory on the node, or lower the memory of the build")
            }
            try await wait(.milliseconds(15), showing: reason.map { "job \(key.name) has not started yet: \($0)" })
        }
        throw CancellationError()
    }

    /// - Throws: when the job or its task has ended.
    private func check(_ key: ObjectKey, _ task: TaskID) async throws {
        let own = backend.identity.id
        let (row, goal, isInTheWay) = try await backend.state.read { view in
            let isLeaving = try view.node(own)?.availability != .active
            return (try view.job(key), try view.task(task)?.goal, try isLeaving || view.quota(of: key.namespace) != nil)
        }
        if row?.state.isEnded != false { throw Self.failure(of: row) }
        if goal != .run { throw Problem(.runtimeUnavailable, "the builder in job `\(key.name)` was stopped") }
        if isInTheWay { builder.endWhenIdle() }
    }

    /// - Throws: when no build waits for the builder any more.
    private func wait(_ pause: Duration, showing note: String? = nil) async throws {
        if let note { builder.show(note) }
        if builder.retireIfUnused(atOnce: true) { throw CancellationError() }
        try await Task.sleep(for: pause)
    }

    private func end(_ key: ObjectKey) async {
        builder.stop()
        do {
            for _ in 0..<150 {
                let (row, tasks) = try await backend.state.read { (try $0.job(key), try $0.tasks(app: key)) }
                if row?.state.isEnded != false { return }
                if tasks.isEmpty { break }
                try await Task.sleep(for: .milliseconds(30))
            }
            _ = try await Jobs(backend).cancelJob(key)
        } catch {
            // The job ends without heartbeats.
            backend.log.debug("cannot cancel a build", metadata: ["job": "\(key)", "error": "\(failureText(error))"])
        }
    }

    private static func failure(of job: JobRow?) -> Problem {
        guard let job else { return Problem(.conflict, "the job of the build was deleted") }
        if job.exitCode == BuilderScript.diskFull {
            return Problem(
                .runtimeUnavailable, "the disk of the node that runs job `\(job.key.name)` is nearly full",
                advice: "free disk space with `\(FixAction(.systemPrune))`")
        }
        let name = "\(job.key.name) --namespace \(job.key.namespace)"
        return Problem(
            .runtimeUnavailable,
            "the builder in job `\(job.key.name)` stopped: \(job.reason?.message ?? job.state.rawValue)",
            hint: "build again; `hivemind job info \(name)` and `job logs` have the details")
    }
}
