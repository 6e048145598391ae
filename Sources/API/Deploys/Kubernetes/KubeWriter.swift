// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

/// Makes what a plan says: what apps need first, then one app after the other as far as they speak of one another.
package struct KubeWriter: Sendable {
    private let host: ManifestHost
    private let wait: WaitSettings
    /// Nil for an import.
    var release: KubeReleaseSteps?

    package init(_ host: ManifestHost, wait: WaitSettings) {
        self.host = host
        self.wait = wait
    }

    private var output: StatusOutput { host.output }
    private var terminal: any Reporter { output.terminal }
    private var client: @Sendable (_ namespace: String?) -> Client { host.client }
    package var ways: KubeWays { KubeWays(output: output, client: client) }

    /// An app whose release is under way.
    private struct Pending: Sendable {
        var app: KubePlan.App
        var answer: Answer<AppView>
        var isOverdue = false
    }

    /// How long an app or hook waits for other apps. These may in turn be waiting for it.
    private static let patience = Duration.seconds(60)

    func write(_ given: KubePlan, hooks choice: KubeHookRunner.Choice) async throws {
        try await check(given)
        try await write(KubeHookRunner(given, choice, output: output, timeout: wait.timeout, client: client))
    }

    /// Applies a revision of a Helm release, which has checked that the objects are its own.
    func write(_ given: KubePlan) async throws {
        try await check(given)
        try await write(
            KubeHookRunner(
                given, release: release?.action, output: output, timeout: wait.timeout, client: client))
    }

    /// Plans the apps as `write` does, and names the losses.
    package func preview(_ plan: KubePlan) async throws { _ = try await planApps(plan, isDryRun: true) }

    private func planApps(_ plan: KubePlan, isDryRun: Bool) async throws -> KubeUploads {
        let uploads: KubeUploads = try await KubeUploads(
            plan, release, isDryRun: isDryRun, client: client, terminal: terminal, timeout: wait.timeout.duration)
        for loss in uploads.losses { terminal.note("warning: \(loss.printable)") }
        return uploads
    }

    private func write(_ hooks: KubeHookRunner) async throws {
        let plan = hooks.plan
        let uploads = try await planApps(plan, isDryRun: false)
        if host.isDaemon { try await tryWrites(hooks) }
        try await apply(plan.definitions)
        try await hooks.runBefore()
        try await release?.beforeChanges(uploads.blocking)
        for file in plan.files {
            let isFirst = try await uploads.comesFirst(file.file, in: file.namespace, client(file.namespace))
            if isFirst { try await file.file.put(client(file.namespace)) }
            output.tell("\(file.file.kind.rawValue) `\(file.file.name)` written\(isFirst ? "" : " with its app")")
        }
        try await ways.putExternals(plan)
        // An app is guarded from its first moment.
        try await ways.putPolicies(plan)
        try await ways.putLimits(plan)
        try await ways.open(plan)
        try await hooks.markInstall()
        try await deploy(plan, uploads, hooks)
    }

    /// Tries the other writes as dry runs, so that a missing permission or a policy stops the plan before its first change.
    /// Other errors prove nothing, because a write may need an earlier one.
    private func tryWrites(_ hooks: KubeHookRunner) async throws {
        func attempt(_ write: () async throws -> Void) async throws {
            do { try await DryRun.$current.withValue(DryRun(), operation: write) } catch is DryRun.Ended {
                // The write would succeed.
            } catch let error as CLIError where error.exit != .permission {
                // The real write reports it.
            }
        }
        let plan = hooks.plan
        // An app that leaves may free the quota first.
        if release?.leaving.isEmpty ?? true { try await KubeQuota.check(plan, client) }
        for file in plan.files { try await attempt { try await file.file.put(client(file.namespace)) } }
        for step in [ways.putExternals, ways.putPolicies, ways.putLimits, ways.open] {
            try await attempt { try await step(plan) }
        }
        for cron in plan.crons { try await attempt { try await put(cron) } }
        for job in plan.jobs where job.hook == nil { try await attempt { try await run(job) } }
        for job in hooks.hooksToRun { try await attempt { _ = try await start(job) } }
    }

    private func deploy(_ plan: KubePlan, _ uploads: KubeUploads, _ hooks: KubeHookRunner) async throws {
        // An app may wait for what an operator creates for a resource.
        try await apply(plan.resources)
        var pending: [Int: Pending] = [:]
        for (index, app) in plan.apps.enumerated() {
            try await settle(app.after, of: &pending, for: "app `\(app.name)`")
            pending[index] = Pending(app: app, answer: try await put(app, uploads))
        }
        for cron in plan.crons { try await put(cron) }
        for job in plan.jobs where job.hook == nil { try await run(job) }
        if hooks.hasHooksAfter {
            try await settle(pending.keys.sorted(), of: &pending, for: "the hooks")
        } else {
            try await finish(&pending)
        }
        try await ways.put(uploads.routing.late)
        try await ways.putAutoscalers(plan)
        try await release?.beforeLastHooks()
        try await hooks.runAfter()
        try await finish(&pending)
    }

    /// Finishes those of these apps whose releases end within `patience`.
    private func settle(_ indices: [Int], of pending: inout [Int: Pending], for waiter: String) async throws {
        let started = terminal.elapsed()
        for index in indices {
            guard let app = pending[index], !app.isOverdue else { continue }
            do {
                try await finish(app, within: .exactly(min(Self.patience, wait.timeout.duration / 2)), since: started)
                pending[index] = nil
            } catch  where error.hasExit(.timeout) {
                pending[index]?.isOverdue = true
                output.note(
                    "note: app `\(app.app.name)` is not ready yet; starting \(waiter) anyway, in case it is "
                        + "needed first")
            }
        }
    }

    private func finish(_ pending: inout [Int: Pending]) async throws {
        for (_, app) in pending.sorted(on: \.key) {
            // Without --timeout, wait as long as the release may take.
            let checks = app.app.services.flatMap(\.containers).compactMap(\.health)
            let slowest = Duration.milliseconds((checks.map(\.patienceMilliseconds).max() ?? 0) + 60_000)
            let limit: WaitTimeout =
                wait.timeout.isDefault ? .byDefault(max(slowest, wait.timeout.duration)) : wait.timeout
            try await finish(app, within: limit, since: terminal.elapsed())
        }
        pending = [:]
    }

    private func apply(_ manifests: [ResourceManifest]) async throws {
        for manifest in manifests {
            let applied: ResourceApplier.Applied = try await ResourceApplier(client: client).apply(manifest)
            output.tell("\(applied.name) \(applied.outcome)")
        }
    }

    /// All that could stop it half-way and can be known before.
    package func check(_ plan: KubePlan) async throws {
        for need in plan.needs {
            do {
                _ = try await client(need.namespace).call(SecretAPI.get, need.name)
            } catch  where error.hasExit(.notFound) {
                throw CLIError(
                    .notFound,
                    "secret `\(need.name)` is neither in the manifests nor in the cluster; nothing was "
                        + "imported",
                    hint: "create the secret first: hivemind secret set \(need.name)"
                        + (need.namespace.map(ObjectKey.flag) ?? output.context))
            }
        }
        try await ResourceApplier(client: client).check(plan.definitions + plan.resources)
    }

    private func put(_ app: KubePlan.App, _ uploads: KubeUploads) async throws -> Answer<AppView> {
        let client = client(app.namespace)
        let request = try await uploads.request(for: app, client)
        do {
            return try await client.call(AppAPI.put, app.name, body: request, timeout: wait.timeout.duration)
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: app.name, client: client)
        }
    }

    private func finish(_ pending: Pending, within limit: WaitTimeout, since started: Duration) async throws {
        let (name, answer) = (pending.app.name, pending.answer)
        // A new version of a file it mounts is a release, too.
        let operation = answer.operation ?? answer.value.rollout.flatMap { $0.state == .running ? $0.id : nil }
        guard let operation else { return output.tell("app `\(name)` is up to date") }
        guard !wait.isNotWaiting else { return output.tell("app `\(name)` is being deployed") }
        let client = client(pending.app.namespace)
        let watch = RolloutWatch(
            client: client, app: name, terminal: terminal, timeout: limit, started: started)
        let ended = try await watch.follow(operation)
        let outcome = RolloutVerdict(client: client, output: output, app: name, verb: "deploy")
        try await outcome.check(ended.rollout)
        try outcome.report(ended, isStrict: true)
        output.tell("app `\(name)` is running")
    }

    private func put(_ cron: KubePlan.Cron) async throws {
        let client = client(cron.namespace)
        let there = try await client.call(CronAPI.put, cron.name, body: cron.request, timeout: .seconds(300))
        if cron.isPaused != there.value.paused {
            _ = try await client.send(cron.isPaused ? CronAPI.pause : CronAPI.resume, cron.name)
        }
        output.tell("schedule `\(cron.name)` is \(cron.isPaused ? "saved and paused" : "saved")")
    }

    private func run(_ job: KubePlan.Job) async throws {
        if let done = try await known(job, client(job.namespace)) {
            return output.tell("job `\(done)` is unchanged and is not run again")
        }
        let id = try await start(job)
        output.tell("job `\(id)` started")
    }

    /// - Returns: the job's ID.
    private func start(_ job: KubePlan.Job) async throws -> String {
        let body = JobRequest(name: job.name, spec: job.spec)
        return try await client(job.namespace).call(JobAPI.create, body: body, timeout: .seconds(300)).value.id
    }

    /// As with kubectl, the same job runs once; one that has failed runs again.
    private func known(_ job: KubePlan.Job, _ client: Client) async throws -> String? {
        let there = try await client.call(JobAPI.list, query: [("name", job.name)])
        guard let last = there.value.items.first(where: { $0.cron == nil }),
            last.state != .failed, last.state != .cancelled
        else { return nil }
        func plain(_ spec: JobSpec) throws(Problem) -> JobSpec {
            var spec = try Validation.job(spec, named: job.name)
            spec.after = nil
            spec.service.forgetImageDigests()
            for kind in FileKind.allCases {
                spec.service[kind] = spec.service[kind].map {
                    FileSpec(name: $0.name, target: $0.target, variable: $0.variable)
                }
            }
            return spec
        }
        return try plain(last.spec) == plain(job.spec) ? last.id : nil
    }
}
