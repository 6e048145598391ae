// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Logging
internal import Model
internal import Replication
internal import SourcePlan
internal import Store

/// One attempt to deploy a branch: fetches it, and runs the CLI against a private socket with the owner's permissions.
struct CommitRun: Sendable {
    /// Rejects every request once another attempt has started. The end of the term closes the socket.
    private struct Identity: TaskAuthenticator {
        let run: CommitRun
        let commit: String

        func caller(_ text: String?, now: Timestamp, isOpen: Bool) async throws -> Caller {
            guard try await run.store.source(run.source.key)?.allows(run.id, of: run.app) == true
            else { throw Problem(.unauthenticated, "the deploy was interrupted by a new leader or new settings") }
            let owner: Caller
            do { owner = try await run.store.owner(of: run.source) } catch let problem as Problem
                where problem.code == .forbidden
            {
                throw Problem(.unauthenticated, problem.detail, hint: problem.hint)
            }
            if !run.resumes, let pause: String = try await run.backend.state.read({ try $0.pause(of: run.deployment) })
            {
                throw Problem(
                    .unauthenticated, "the deploy was interrupted because \(pause)",
                    hint: "start the app, or run `hivemind app source sync`")
            }
            var caller = Caller(
                kind: .token, name: CommitAuthor.name(commit: commit, owner: owner.name),
                token: owner.token ?? run.source.id,
                role: .operator, namespace: run.isPreview ? run.app.namespace : owner.namespace, without: owner.without)
            caller.grant = owner.grant
            return caller
        }
    }

    let store: SourceStore
    let routes: RouteTable
    let workspace: Workspace
    let builder: Builder
    let source: Source
    let deployment: Deployment
    /// The app was already stopped or deleted when a user requested this attempt.
    let resumes: Bool
    let leader: Authority
    let id: String = newID()

    private var backend: NodeBackend { store.backend }
    private var app: ObjectKey { deployment.app }
    private var isPreview: Bool { deployment.domain != nil }

    func perform() async throws {
        let begun: Source? = try await store.update(source) { current in
            if current.revision == source.revision { current[app]?.begin(id, revision: source.revision) }
        }
        guard begun?.allows(id, of: app) == true else { return }
        var commit: String?
        let result: Result<Deployment.Success, SourceFailure>
        do {
            result = .success(
                try await workspace.withDirectory("deploy \(app)") { try await deploy(in: $0, fetched: &commit) })
            backend.log.info("deployed a commit", metadata: ["app": "\(app)", "commit": "\(commit ?? "")"])
        } catch {
            // The attempt stays open, and the next leader repeats it.
            guard !Task.isCancelled else { return }
            var failure = SourceFailure(error: error)
            (failure.commit, failure.message, failure.hint) = (
                commit, oneLine(failure.message, 2_000), failure.hint.map { oneLine($0, 500) }
            )
            result = .failure(failure)
            backend.log.warning(
                "cannot deploy a commit",
                metadata: ["app": "\(app)", "commit": "\(commit ?? "")", "error": "\(failure.message)"])
        }
        let fingerprint: AppFingerprint = try await backend.state.read { try $0.fingerprint(of: app) }
        try await store.update(source) { current in
            guard current.allows(id, of: app) else { return }
            current[app]?.end(id, result)
            if case .success = result, !isPreview { current.noteDeployed(fingerprint) }
        }
    }

    private func deploy(in directory: String, fetched: inout String?) async throws -> Deployment.Success {
        // Nothing is fetched for an owner whose grant has ended.
        _ = try await store.owner(of: source)
        var job = CommitJob(app: app, directory: directory)
        (job.branch, job.path, job.previewDomain) = (deployment.branch ?? "", source.settings.path, deployment.domain)
        job.env = try await store.env(isPreview ? SourceStore.previewEnv : SourceStore.env, of: source.key)
        job.isFirst = deployment.success == nil
        let git: GitClient = try await GitClient(source, store, in: directory)
        let (commit, subject): (String, String) = try await git.fetch(job.branch)
        (fetched, job.commit) = (commit, commit)
        let hasSubmodules: Bool = try await git.checkOut(commit, to: job.checkout)
        var notes: [String] = hasSubmodules ? ["the commit has submodules, which are not checked out"] : []
        if !isPreview, deployment.attempted != nil, let old: String = deployment.success?.commit, old != commit {
            // The note must not keep the commit from being deployed.
            if let note: String = try? await git.forcePushNote(from: old, to: commit, branch: job.branch) {
                notes.append(note)
            }
        }
        for copy in isPreview ? source.settings.previewCopies : [] {
            let value: SecretBytes = try await store.secret(copy.source, of: source)
            _ = try await backend.perform(as: SourceGrants.work(of: source)) {
                try await backend.putSecret(ObjectKey(namespace: app.namespace, name: copy.name), value)
            }
        }
        job.deadline = Clock.monotonic() + source.settings.deployTimeoutMilliseconds
        let lines: [String] = try await serveAndRun(job)

        var success = Deployment.Success(commit: commit, subject: subject, at: Clock.now())
        success.notes = notes
        success.warnings = lines.filter { $0.hasPrefix("note: ") || $0.hasPrefix("warning: ") }.suffix(10)
            .map { String($0.drop { $0 != " " }.dropFirst()).replacing("\(job.checkout)/", with: "") }
        success.release = try await backend.state.read {
            try $0.releases(of: app).first { $0.rollout?.state != .rolledBack }?.number
        }
        return success
    }

    /// - Returns: the last lines that the CLI printed.
    private func serveAndRun(_ job: CommitJob) async throws -> [String] {
        // The CLI owns the job's directory, so the server keeps its files in another.
        try await workspace.withDirectory("serve \(app)") { try await serveAndRun(job, serverDirectory: $0) }
    }

    private func serveAndRun(_ job: CommitJob, serverDirectory: String) async throws -> [String] {
        try ensureDirectory("\(serverDirectory)/spool", mode: 0o700)
        var log: Logger = backend.log
        log.logLevel = max(log.logLevel, .warning)
        let (listening, signal) = AsyncStream.makeStream(of: Void.self)
        let server = APIServer(
            socketPath: job.socket, dataDirectory: serverDirectory, routes: routesForThisTerm(), node: backend,
            logger: log,
            authentication: .container(Identity(run: self, commit: job.commit), RateLimitedLogger(log)),
            onListening: { signal.finish() })
        return try await withThrowingTaskGroup(of: [String].self) { group in
            defer { group.cancelAll() }
            group.addTask {
                try await server.run()
                throw SourceFailure("the daemon stopped during the deploy")
            }
            group.addTask {
                for await _ in listening {}
                return try await buildAndDeploy(job)
            }
            return try await group.next() ?? []
        }
    }

    /// The CLI stops to request the images that it lacks, and again if those of the running services are lost.
    private func buildAndDeploy(_ first: CommitJob) async throws -> [String] {
        var job: CommitJob = first
        let owner: Caller = try await store.owner(of: source)
        let builds: CommitBuilds = CommitBuilds(
            builder: builder, backend: backend, source: source, owner: owner, secrets: Self.values(in: job.env))
        for _ in 0..<3 {
            try Workspace.write(try exactJSON(job), to: job.jobFile)
            let lines: [String] = try await runCLI(job)
            guard let requested: Data = Workspace.read(job.buildsFile, bytesMax: 8 << 20) else { return lines }
            try FileManager.default.removeItem(atPath: job.buildsFile)
            for build in try JSON.decodeExact([CommitJob.Build].self, from: requested) {
                try await builds.ensure(build, of: job)
                job.built.append(build.image)
            }
        }
        throw SourceFailure("the deploy still lacks images after they were built")
    }

    /// A deploy can wait for a registry after `Identity` has admitted it, while the next leader deploys a newer commit.
    private func routesForThisTerm() -> RouteTable {
        let wrapped: [Route] = routes.routes.flatMap { route in
            [route].wrapping(route.endpoint) { [term = leader.term] _, next in
                // A request without a context cannot write.
                guard let context = RequestContext.current else { return try await next() }
                return try await context.perform(inTerm: term) { try await next() }
            }
        }
        return RouteTable(routes: wrapped, errorFormats: routes.errorFormats)
    }

    private func runCLI(_ job: CommitJob) async throws -> [String] {
        let daemon: String = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let program: String = "/" + (daemon.split(separator: "/").dropLast() + ["hivemind"]).joined(separator: "/")
        let limits = RunLimits(
            time: .milliseconds(max(1, job.deadline - Clock.monotonic())), memoryBytes: 512 << 20, diskBytes: 4 << 30,
            outputBytes: 32 << 20, processes: 32)
        var process = RunnerJob([program, CommitJob.verb, job.jobFile], in: job.directory, limits: limits)
        process.logsOutput = true
        process.environment["HIVEMIND_SOCKET"] = job.socket
        process.environment["HIVEMIND_NAMESPACE"] = app.namespace
        let secrets: [Secret] = Self.values(in: job.env)
        let outcome: RunOutcome
        do { outcome = try await Runner.git.run(process, for: source.key.namespace) } catch let killed as RunLimitError
        {
            if killed.limit == .freeSpace { throw SourceFailure.diskFull }
            var failure: SourceFailure =
                killed.limit == .time
                ? .deadline(of: source)
                : SourceFailure(
                    killed.message(about: "the deploy of the commit"),
                    hint: "make the Compose file and the files that it uses smaller")
            // A rollout continues without the CLI, so the next attempt finds its result.
            let isRollingOut: Bool = try await backend.state.read { try $0.rollout(app: app)?.state == .running }
            failure.log = lastLines(30, of: killed.log, hiding: secrets)
            failure.permanent = !isRollingOut || deployment.failure?.commit == job.commit
            throw failure
        }
        if outcome.status == 0 { return lastLines(100, of: outcome.log, hiding: secrets) }
        var failure: SourceFailure =
            try Workspace.read(job.failureFile).map { try JSON.decodeExact(SourceFailure.self, from: $0) }
            ?? SourceFailure("`\(program)` exited with code \(outcome.status)")
        failure.message = Secret.hide(secrets, in: failure.message)
        failure.log = lastLines(30, of: outcome.log, hiding: secrets)
        throw failure
    }

    /// The values of a `.env` file that are long enough to be passwords. Viewers can read the log of a deploy.
    private static func values(in env: Secret?) -> [Secret] {
        let values: [Substring] = (env?.text ?? "").split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
            .compactMap { $0.split(separator: "=", maxSplits: 1).last }
        return values.flatMap { $0.split { "\"' ".contains($0) } }.filter { $0.count >= 8 }.map { Secret(String($0)) }
    }
}
