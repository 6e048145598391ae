// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Kubernetes
internal import Model
internal import Projects

/// Runs the hooks of an import or a Helm release as Helm does: one after the other, each to its end.
package struct KubeHookRunner: Sendable {
    package enum Choice: String, CaseIterable, Codable, Sendable { case auto, install, upgrade, none }

    /// Without the files that an earlier import wrote for other hooks.
    private(set) var plan: KubePlan
    /// Nil when no hook runs.
    private var action: KubeHook.Action?
    /// A release follows the hooks' delete policies, and reports the consequences of a failure itself.
    private var isRelease: Bool = false
    private let output: StatusOutput
    private let timeout: WaitTimeout
    private let client: @Sendable (_ namespace: String?) -> Client

    init(
        _ plan: KubePlan, _ choice: Choice, output: StatusOutput, timeout: WaitTimeout,
        client: @escaping @Sendable (_ namespace: String?) -> Client
    ) async throws {
        self.plan = plan
        self.output = output
        self.timeout = timeout
        self.client = client
        guard !plan.fileHooks.isEmpty || plan.jobs.contains(where: { $0.hook != nil }) else { return }
        action = KubeHook.Action(rawValue: choice.rawValue)
        if choice == .auto { action = try await isInstalled() ? .upgrade : .install }
        try await dropFilesOfOtherHooks()
    }

    /// - Parameter action: nil runs no hooks.
    init(
        _ plan: KubePlan, release action: KubeHook.Action?, output: StatusOutput, timeout: WaitTimeout,
        client: @escaping @Sendable (_ namespace: String?) -> Client
    ) async throws {
        self.plan = plan
        self.action = action
        self.output = output
        self.timeout = timeout
        self.client = client
        isRelease = true
        try await dropFilesOfOtherHooks()
    }

    private mutating func dropFilesOfOtherHooks() async throws {
        let services: [ServiceSpec] = plan.apps.flatMap(\.services) + (before + after).map(\.spec.service)
        for (file, hook) in plan.fileHooks {
            if let action, hook.runs(before: action) || hook.runs(after: action) { continue }
            let isUsed: Bool = services.contains { $0.fileKeys.contains(FileKey(file.file.kind, file.file.name)) }
            // Charts generate passwords in pre-install hooks so that upgrades leave them alone.
            let isThere: Bool = try await file.file.isThere(client(file.namespace))
            if isThere || isRelease && hook.isTemporary && !isUsed { plan.files.removeAll { $0 == file } }
        }
    }

    /// There is no record of a release, so the objects of an earlier import decide.
    private func isInstalled() async throws -> Bool {
        if let (name, client) = installMark {
            do {
                _ = try await client.call(ConfigAPI.get, name)
                return false
            } catch  where error.hasExit(.notFound) {}
        }
        for app in plan.apps {
            let current = try await CurrentApp.find(app.name, client(app.namespace))
            if current?.services.contains(where: { $0.labels[OriginLabel.kubernetes] != nil }) == true { return true }
        }
        guard plan.apps.isEmpty else { return false }
        for cron in plan.crons {
            do {
                _ = try await client(cron.namespace).call(CronAPI.get, cron.name)
                return true
            } catch  where error.hasExit(.notFound) {}
        }
        guard plan.crons.isEmpty else { return false }
        let first = plan.jobs.filter { job in
            job.hook.map { $0.runs(before: .install) || $0.runs(after: .install) } ?? true
        }
        for job in first {
            let runs = try await client(job.namespace).call(JobAPI.list, query: [("name", job.name)]).value.items
            if !runs.contains(where: { $0.state == .completed }) { return false }
        }
        if !first.isEmpty { return true }
        for file in plan.files where try await file.file.isThere(client(file.namespace)) { return true }
        return false
    }

    private var before: [KubePlan.Job] {
        plan.jobs.filter { job in action.flatMap { job.hook?.runs(before: $0) } == true }
    }
    private var after: [KubePlan.Job] {
        plan.jobs.filter { job in action.flatMap { job.hook?.runs(after: $0) } == true }
    }
    var hooksToRun: [KubePlan.Job] { before + after }
    var hasHooksAfter: Bool { !after.isEmpty }

    /// A config that exists from the first app of an install until its last hook. If the import is interrupted in between, the next
    /// one finds apps, and must run the install hooks all the same.
    private var installMark: (name: String, client: Client)? {
        guard !isRelease, let app: KubePlan.App = plan.apps.min(by: { $0.name < $1.name }),
            plan.jobs.contains(where: { $0.hook?.runs(after: .install) == true })
        else { return nil }
        return ("hivemind.installing.\(app.name)", client(app.namespace))
    }

    func markInstall() async throws {
        guard action == .install, let (name, client) = installMark else { return }
        _ = try await client.call(
            ConfigAPI.put, name, body: PutConfigRequest(data: "The post-install hooks have not run yet."))
    }

    func runBefore() async throws {
        guard let action else { return }
        for job in plan.jobs
        where job.hook.map({ !$0.runs(before: action) && !$0.runs(after: action) }) == true && !isRelease {
            output.tell("hook `\(job.name)` is skipped: this is an \(action.rawValue)")
        }
        for job in before {
            try await writeFiles(of: job)
            try await run(job, as: "pre-\(action.rawValue)", consequence: "no app was changed")
        }
    }

    func runAfter() async throws {
        if let action {
            for job in after {
                if action == .delete { try await writeFiles(of: job) }
                try await run(job, as: "post-\(action.rawValue)", consequence: "the apps remain deployed")
            }
        }
        guard let (name, client) = installMark else { return }
        do { _ = try await client.send(ConfigAPI.delete, name) } catch  where error.hasExit(.notFound) {}
    }

    /// Files of apps keep their content until the hooks have passed, because a new version would restart those apps.
    private func writeFiles(of job: KubePlan.Job) async throws {
        let client = client(job.namespace)
        for file in plan.files where file.namespace == job.namespace {
            let key = FileKey(file.file.kind, file.file.name)
            guard job.spec.service.fileKeys.contains(key) else { continue }
            let isOfApp = plan.apps.contains {
                $0.namespace == file.namespace && $0.services.contains { $0.fileKeys.contains(key) }
            }
            if isOfApp || isRelease, plan.fileHooks[file] == nil, try await file.file.isThere(client) { continue }
            try await file.file.put(client)
        }
    }

    private func run(_ job: KubePlan.Job, as event: String, consequence: String) async throws {
        let client = client(job.namespace), terminal = output.terminal
        let policies: [String] = isRelease ? job.hook?.deletePolicies ?? [] : []
        let runs: KubeJobRuns = KubeJobRuns(job, self.client(job.namespace ?? plan.namespace))
        if policies.contains("before-hook-creation") { try await runs.delete(terminal) }
        let begun = try await client.beginJob(JobRequest(name: job.name, spec: job.spec), terminal)
        let id = begun.value.id, name = "\(event) hook `\(job.name)`"
        output.tell("\(name) runs as job `\(id)`")
        let watch = RolloutWatch(
            client: client, app: id, terminal: terminal, timeout: timeout, started: terminal.elapsed())
        let hint =
            "run `hivemind job logs \(id)\(output.context)` to see its output, or add --hooks none to import without hooks"
        if isRelease { return try await finish(id, name, watch, policies) }
        let ended: JobView
        do { ended = try await watch.job(id) } catch  where error.hasExit(.timeout) {
            throw CLIError(
                .timeout,
                "\(name) did not finish within \(Format.duration(seconds: watch.timeout.components.seconds)) and keeps "
                    + "running; \(consequence)",
                hint: hint)
        }
        guard ended.state == .completed else {
            throw CLIError(
                .deployFailed, "\(name) failed: \(ended.reason?.message ?? ended.state.rawValue); \(consequence)",
                hint: hint)
        }
    }

    /// Waits for a hook of a release, and follows its delete policies.
    private func finish(_ id: String, _ name: String, _ watch: RolloutWatch, _ policies: [String]) async throws {
        let ended: JobView?
        do {
            ended = try await watch.terminal.untilInterrupted { try await watch.job(id) }
        } catch  where error.hasExit(.timeout) {
            throw CLIError(
                .timeout, "\(name) did not finish within \(Format.duration(seconds: watch.timeout.components.seconds))")
        }
        guard let ended else { throw CLIError(.interrupted, "interrupted during \(name)") }
        let isCompleted: Bool = ended.state == .completed
        if !isCompleted { await KubeJobRuns.showLog(of: id, watch.client, watch.terminal) }
        let deletes: Bool = policies.contains(isCompleted ? "hook-succeeded" : "hook-failed")
        if deletes { _ = try await watch.client.send(JobAPI.delete, id) }
        guard !isCompleted else { return }
        throw CLIError(
            .deployFailed, "\(name) failed: \(ended.reason?.message ?? ended.state.rawValue)",
            hint: (deletes ? "" : "run `hivemind job logs \(id)\(output.context)` to see its output; ")
                + "--no-hooks skips all hooks")
    }
}
