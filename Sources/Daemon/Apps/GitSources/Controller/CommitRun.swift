// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Logging
internal import Model
internal import ProjectDeploys
internal import Replication
internal import SourcePlan
internal import Store

/// One attempt to deploy a branch: checks it out, and deploys that project with the owner's permissions.
struct CommitRun: Sendable {
    let store: SourceStore
    let workspace: Workspace
    let builder: Builder
    let rollout: CommitRollout
    let source: Source
    let deployment: Deployment
    /// The app was already stopped or deleted when a user requested this attempt.
    let resumes: Bool
    let leader: Authority
    let id: String = newID()

    private var backend: NodeBackend { store.backend }
    private var app: ObjectKey { deployment.app }
    private var isPreview: Bool { deployment.domain != nil }
    private var checkoutName: String { KeptCheckouts.name(of: app, in: source) }

    /// The build cache of a preview. A new source, or one with another repository, must not get the layers that an
    /// earlier one has left. Nor must an owner get those of an earlier owner that lacked a permission.
    static func cacheKey(of source: Source) -> String {
        let words = [source.id, source.settings.git ?? ""] + (source.grant.without ?? []).map(\.rawValue).sorted()
        return "git\(String(StableHash.of(words.joined(separator: " ").utf8), radix: 36))"
    }

    func perform() async throws {
        let begun: Source? = try await store.update(source) { current in
            if current.revision == source.revision { current[app]?.begin(id, revision: source.revision) }
        }
        guard begun?.allows(id, of: app) == true else { return }
        var commit: String?
        let result: Result<Deployment.Success, SourceFailure>
        do {
            result = .success(
                try await workspace.withDirectory { directory in
                    try await workspace.withDirectory { try await deploy(in: directory, shelf: $0, fetched: &commit) }
                })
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

    /// - Parameter shelf: collects the parts of the checkout that are kept for the next deploy.
    private func deploy(in directory: String, shelf: String, fetched: inout String?) async throws -> Deployment.Success
    {
        // Nothing is fetched for an owner whose grant has ended.
        let owner: Caller = try await store.owner(of: source)
        let env: Secret? = try await VariableStore(backend: backend, key: source.key, ofPreviews: isPreview).read()
        let isKept: Bool = workspace.checkouts.take(checkoutName, to: directory)
        let checkout: CommitCheckout, success: Deployment.Success
        do { (checkout, success) = try await checkOut(in: directory, as: owner, fetched: &fetched) } catch let error
            where isKept && !Task.isCancelled
        {
            // The kept files may be damaged, or may have grown beyond the limit of the directory.
            backend.log.info(
                "cloning a repository again",
                metadata: ["app": "\(app)", "error": "\(SourceFailure(error: error).message)"])
            await ScratchDirectories.remove(directory)
            return try await workspace.withDirectory { try await deploy(in: $0, shelf: shelf, fetched: &fetched) }
        }
        var job: ProjectJob = ProjectJob(success.commit, of: deployment, source.settings, env: env, in: directory)
        job.notes = checkout.notes
        try checkout.moveClones(to: shelf)
        let result: Result<Deployment.Success, any Error>
        do { result = .success(try await deploy(job, success)) } catch { result = .failure(error) }
        if checkout.moveFiles(of: job.folder, to: shelf) { await workspace.checkouts.keep(shelf, as: checkoutName) }
        return try result.get()
    }

    private func checkOut(in directory: String, as owner: Caller, fetched: inout String?) async throws -> (
        CommitCheckout, Deployment.Success
    ) {
        let branch: String = deployment.branch ?? ""
        let git: GitClient = try await GitClient(source, store, in: directory)
        let (commit, subject): (String, String) = try await git.fetch(branch)
        fetched = commit
        var checkout: CommitCheckout = CommitCheckout(source: source, store: store, owner: owner, directory: directory)
        try await checkout.write(
            commit, of: git, to: ProjectJob(app: app, origin: .commit, directory: directory).folder)
        var success = Deployment.Success(commit: commit, subject: subject, at: Clock.now())
        if !isPreview, deployment.attempted != nil, let old: String = deployment.success?.commit, old != commit {
            // The note must not keep the commit from being deployed.
            if let note: String = try? await git.forcePushNote(from: old, to: commit, branch: branch) {
                success.notes.append(note)
            }
        }
        return (checkout, success)
    }

    private func deploy(_ job: ProjectJob, _ begun: Deployment.Success) async throws -> Deployment.Success {
        var success: Deployment.Success = begun
        for copy in isPreview ? source.settings.previewCopies : [] {
            let value: SecretBytes = try await store.secret(copy.source, of: source)
            _ = try await backend.perform(as: SourceGrants.work(of: source)) {
                try await SecretStore(backend).putSecret(app.sibling(copy.name), value)
            }
        }
        let secrets: [Secret] = passwords(in: job.env)
        let deadline: Int64 = Clock.monotonic() + source.settings.deployTimeoutMilliseconds
        do {
            let lines: [String] = try await release(job, by: deadline)
            success.warnings = lines.flatMap { lastLines(3, of: Array($0.utf8), hiding: secrets) }
        } catch {
            try Task.checkCancellation()
            throw try await failure(error, of: success.commit, isLate: Clock.monotonic() >= deadline, hiding: secrets)
        }
        success.at = Clock.now()
        success.release = try await backend.state.read {
            try $0.releases(of: app).first { $0.rollout?.state != .rolledBack }?.number
        }
        return success
    }

    /// Deploys the checkout, and waits for the rollout.
    /// - Returns: the losses, then the warnings and notes.
    private func release(_ job: ProjectJob, by deadline: Int64) async throws -> [String] {
        let owner: Caller = try await admittedOwner()
        var caller = Caller(
            kind: .token, name: CommitAuthor.name(commit: job.revision, owner: owner.name),
            token: owner.token ?? source.id, role: .operator, namespace: isPreview ? app.namespace : owner.namespace,
            without: owner.without)
        caller.grant = owner.grant
        var deploy: ProjectDeploy = ProjectDeploy(
            job, as: owner, backend: backend, builder: builder, deadline: deadline)
        // The author of a branch could plant files in the cache.
        if isPreview { deploy.cacheKey = Self.cacheKey(of: source) }
        deploy.folderKey = checkoutName
        deploy.buildMemoryBytes = source.settings.buildMemoryBytes
        deploy.beforeApply = {
            let now: Caller = try await admittedOwner()
            guard now.namespace == owner.namespace, now.without == owner.without else {
                throw SourceFailure("the deploy was interrupted because the permissions of `\(now.name)` changed")
            }
        }
        var act: Act = Act(by: caller, what: "put", kind: .app, namespace: app.namespace, name: app.name)
        let context: RequestContext = RequestContext(caller: caller, act: act)
        // A deploy can wait for a registry, while the next leader deploys a newer commit.
        deploy.authority = .request(context, term: leader.term)
        let outcome: ProjectDeploy.Outcome
        do {
            outcome = try await ImageChoice.$lender.withValue(isPreview ? source.key.namespace : nil) {
                try await deploy.apply()
            }
        } catch let problem as Problem {
            if (400..<500).contains(problem.code.status) {
                let isPublic: Bool = problem.code == .forbidden || problem.code.status == 409
                act.refusal = isPublic ? Act.capped(problem.detail) : problem.code.rawValue
                backend.record(act)
            }
            throw caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
        }
        let view: AppView = outcome.written.value
        let later: [String] = try await rollout.follow(outcome.written, of: app, until: deadline)
        // The operation's failures come first, so that the limit does not drop them.
        let warnings: [String] = later + context.warnings + (view.warnings ?? []).map(\.message)
        var seen: Set<String> = []
        return (view.losses ?? []).prefix(20).map(\.message)
            + (warnings + outcome.notes).filter { seen.insert($0).inserted }.prefix(10)
    }

    /// - Throws: if another attempt has started, the owner has lost access, or a user has stopped or deleted the app.
    private func admittedOwner() async throws -> Caller {
        guard try await store.source(source.key)?.allows(id, of: app) == true else {
            throw SourceFailure("the deploy was interrupted by a new leader or new settings")
        }
        let owner: Caller = try await store.owner(of: source)
        if !resumes, let pause: String = try await backend.state.read({ try $0.pause(of: deployment) }) {
            throw SourceFailure(
                "the deploy was interrupted because \(pause)", hint: "start the app, or run `hivemind app source sync`")
        }
        return owner
    }

    /// A fault of the commit is permanent. A rejection by the cluster may end, as when an image is pushed later.
    private func failure(_ error: any Error, of commit: String, isLate: Bool, hiding secrets: [Secret]) async throws
        -> SourceFailure
    {
        let own: ProjectDeploy.Failure? = error as? ProjectDeploy.Failure
        var failure: SourceFailure = SourceFailure(error: own?.problem ?? error)
        if isLate {
            let limit: String = DurationText.text(milliseconds: source.settings.deployTimeoutMilliseconds)
            // A rollout continues without this attempt, so the next one finds its result.
            let isRollingOut: Bool = try await backend.state.read { try $0.rollout(app: app)?.state == .running }
            failure = SourceFailure(
                "the build and the deploy did not finish within \(limit)",
                hint: "fix the step that hangs, or raise --deploy-timeout",
                permanent: !isRollingOut || deployment.failure?.commit == commit)
        } else if let own, own.problem.cause == .buildFailed {
            failure.advice =
                "see its log in `hivemind app source info`; a step that was killed may need more --build-memory"
        } else if let own {
            failure.permanent = [.invalidSpec, .badRequest].contains(own.problem.code)
        } else if let problem: Problem = error as? Problem {
            if [.imageNotFound, .imageInvalid, .registryUnreachable, .registryDenied].contains(problem.code) {
                failure.message = "the deploy of `\(app.name)` was rejected: \(problem.detail)"
            }
            if let variable: Problem.Subject = problem.subject, variable.kind == EmptiedValues.subject {
                let flag: String = isPreview ? "--preview-env" : "--env"
                failure.permanent = true
                failure.advice = """
                    set it with `hivemind app source set \(source.key.argument) \(flag) \(variable.name)=VALUE`, or \
                    confirm its removal with `\(flag)-rm \(variable.name)`
                    """
            }
            // The usual advice, `secret set`, would overwrite the secret of production.
            if isPreview, problem.subject?.kind == "secret" {
                failure.advice = "give previews a secret: hivemind app source set APP --preview-secret NAME=TEST_SECRET"
            }
        }
        // Display only: a message with several lines is cut later, so the log keeps them.
        let lines: [String] = failure.log ?? (failure.message.contains("\n") ? [failure.message] : [])
        let log: [String] = lastLines(
            30, of: own?.buildLog ?? Array(lines.joined(separator: "\n").utf8), hiding: secrets)
        (failure.message, failure.log) = (Secret.hide(secrets, in: failure.message), log.isEmpty ? nil : log)
        return failure
    }
}

extension ProjectJob {
    init(_ commit: String, of deployment: Deployment, _ settings: SourceSettings, env: Secret?, in directory: String) {
        self.init(app: deployment.app, origin: .commit, directory: directory)
        (paths, domains, previewDomain) = (settings.path.map { [$0] } ?? [], settings.domains ?? [], deployment.domain)
        (self.env, revision, label) = (env, commit, "git")
        if deployment.domain == nil { environment = settings.environment }
        clearedVariables = SourceVariables(stored: env).cleared
        variables = ["HIVEMIND_GIT_COMMIT": commit, "HIVEMIND_GIT_BRANCH": deployment.branch ?? ""]
        variables["HIVEMIND_PREVIEW_DOMAIN"] = deployment.domain
    }
}
