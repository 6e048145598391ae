// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import AppManagement
package import Backend
package import Builds
internal import ContainerRuntime
internal import Crypto
internal import DaemonSupport
package import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
package import Model
package import Replication
internal import Store
internal import Synchronization

/// Deploys a Compose project that is on this node's disk: translates it, builds its images, and calls the `Deployer`.
/// Uploads and git sources both take this path.
package struct ProjectDeploy: Sendable {
    /// An error of the project itself, as opposed to a rejection by the cluster.
    package struct Failure: Error, Sendable {
        package var problem: Problem
        /// The end of the output of a failed build; nil if the translation failed.
        package var buildLog: [UInt8]?
    }

    package struct Outcome: Sendable {
        package var written: Written<AppView>
        /// The keys that work differently than in Docker.
        package var notes: [String]
    }

    private final class Log: Sendable {
        let state: Mutex<(tail: [UInt8], count: Int)> = Mutex(([], 0))
    }

    private static let logBytesMax: Int = 32 << 20

    package var options: Deployer.Options = Deployer.Options()
    /// If false, a plan reports an image that cannot be looked up, instead of failing.
    package var isStrict: Bool = true
    /// The memory that a step of a build must get.
    package var buildMemoryBytes: Int64?
    /// For `BuildRequest`. By default it is that of the caller's other builds, so that they give the same digests.
    package var cacheKey: String
    /// Names a folder that is kept between deploys, and whose files get a new time whenever they change.
    package var folderKey: String?
    /// Rejects a caller that may not build images.
    package var permitBuilds: @Sendable () throws -> Void = {}
    /// Runs if images were built. An error ends the deploy.
    package var afterBuilds: @Sendable () async throws -> Void = {}
    /// Runs before the release is written, which can be long after the deploy began. An error ends the deploy.
    package var beforeApply: @Sendable () async throws -> Void = {}
    /// Plans and writes the release; nil for the authority of the running task.
    package var authority: Authority?
    private let backend: NodeBackend
    private let builder: Builder
    private let job: ProjectJob
    private let caller: Caller
    /// Its user owns the unpacked files. An administrator's share differs on each call, so it is kept.
    private let share: String
    private let deadline: Int64

    /// - Parameters:
    ///   - caller: builds the images.
    ///   - deadline: that of `BuildRequest`.
    package init(_ job: ProjectJob, as caller: Caller, backend: NodeBackend, builder: Builder, deadline: Int64) {
        cacheKey = Builder.cacheKey(for: caller)
        (self.job, self.caller, self.backend, self.builder) = (job, caller, backend, builder)
        (self.share, self.deadline) = (caller.share, deadline)
    }

    /// Changes nothing and builds nothing.
    package func plan() async throws -> AppPlanView {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        return try await plan(try await translate(turn).0)
    }

    /// Like `plan`, for a form: a fault of the project or a rejection comes with the inputs that could resolve it.
    package func review() async throws -> ProjectReview {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        var project: ProjectTranslation = try await translate(turn, isReview: true).0
        var review: ProjectReview = ProjectReview(inputs: project.inputs ?? ProjectInputs())
        review.problem = project.problem
        guard project.problem == nil else { return review }
        review.inputs.missingSecrets = try await Deployer(backend).missingSecrets(of: project.request, app: job.app)
        for name in review.inputs.missingSecrets {
            let assumed: AppFile = AppFile(kind: .secret, name: name, data: SecretBytes([0x78]), shared: true)
            project.request.files = (project.request.files ?? []) + [assumed]
        }
        do { review.plan = try await plan(project) } catch let problem as Problem {
            review.problem = caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
        }
        return review
    }

    package func apply() async throws -> Outcome {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        var (project, job): (ProjectTranslation, ProjectJob) = try await translate(turn)
        let builds: [ImageBuild] = project.builds
        // A deploy that would be rejected builds nothing.
        if !builds.isEmpty { _ = try await plan(project) }
        // Builds take long, so a large project gives up its files and its turn meanwhile.
        let dropsFiles: Bool = !builds.isEmpty && turn.isHeld
        if dropsFiles {
            project.request.files = nil
            turn.end()
        }
        // The key belongs to the write of the release, not to the jobs that build.
        project.request.built = try await NodeBackend.$writeKey.withValue(nil) { try await build(builds) }
        if dropsFiles {
            try await turn.begin()
            let again: ProjectTranslation = try await translate(job, turn)
            project.request.files = again.request.files
        }
        if !builds.isEmpty { try await afterBuilds() }
        try await beforeApply()
        if job.origin == .commit { project.request.commit = job.revision }
        let (request, app): (PutAppRequest, ObjectKey) = (Self.request(project), job.app)
        let written: Written<AppView> = try await (authority ?? Authority.required()).perform {
            try await Deployer(backend).apply(request, for: app, options)
        }
        return Outcome(written: written, notes: project.notes)
    }

    /// - Returns: also the job with the facts of the cluster.
    private func translate(_ turn: ProjectTranslator.Turn, isReview: Bool = false) async throws -> (
        ProjectTranslation, ProjectJob
    ) {
        _ = try await backend.readBarrier(.linearizable)
        var job: ProjectJob = job
        job.isReview = isReview
        job.cluster = try await backend.state.read { [app = job.app] in try $0.projectFacts(of: app) }
        var first: ProjectTranslation = try await translate(job, turn)
        let compared: Set<String> = first.comparedConfigs
        job.cluster.configs = try await backend.state.read { [namespace = job.app.namespace] view in
            try compared.reduce(into: [:]) { configs, name in
                let stored: String? = try view.config(ObjectKey(namespace: namespace, name: name))?.data
                configs[name] = stored.map { Self.digest(ofConfig: $0) }
            }
        }
        if job.cluster.configs.isEmpty { return (first, job) }
        // The second translation brings the files again.
        first.request.files = nil
        return (try await translate(job, turn), job)
    }

    /// Must equal `ProjectRelease.digest`, which the daemon cannot import.
    static func digest(ofConfig text: String) -> String { Hexadecimal.text(SHA256.hash(data: Array(text.utf8))) }

    private func translate(_ job: ProjectJob, _ turn: ProjectTranslator.Turn) async throws -> ProjectTranslation {
        do { return try await ProjectTranslator.translate(job, turn) } catch let problem as Problem {
            throw Failure(problem: problem)
        }
    }

    /// Only the builder knows whether an image changes, so the plan counts on a new one for every build.
    private func plan(_ project: ProjectTranslation) async throws -> AppPlanView {
        if !project.builds.isEmpty { try await permit(project.builds) }
        var request: PutAppRequest = Self.request(project)
        request.strict = isStrict
        var view: AppPlanView = try await (authority ?? Authority.required()).perform { [request] in
            try await Deployer(backend).plan(request, for: job.app, options)
        }
        view.privileges = Authorization.privileges(of: request.services)
        (view.findings, view.builds) = (project.findings, project.builds.flatMap(\.names))
        return view
    }

    private func permit(_ builds: [ImageBuild]) async throws {
        try permitBuilds()
        // Those who can push do not become admins with the source's owner.
        var author: Caller = caller
        if job.origin == .commit { author.role = min(author.role, .operator) }
        let check = try await backend.imageNameCheck(for: author, projectPrefix: job.imagePrefix)
        for name in builds.flatMap(\.names) { try check(name) }
    }

    private static func request(_ project: ProjectTranslation) -> PutAppRequest {
        var request: PutAppRequest = project.request
        for name in project.builds.flatMap(\.names) {
            request.given = (request.given ?? [:]).merging(["image/\(name)": project.filesDigest ?? "built"]) { $1 }
        }
        return request
    }

    /// - Returns: the digests by name.
    private func build(_ images: [ImageBuild]) async throws -> [String: String] {
        guard !images.isEmpty else { return [:] }
        let secrets: [Secret] = images.flatMap(\.secrets.values).map {
            Secret(String(utf8: $0.bytes))
        }
        let live: BuildLog = BuildLog.begin(for: job.app, on: backend, hiding: secrets + passwords(in: job.env))
        var result: BuildLogView.State = .failed
        defer { live.end(result) }
        var digests: [String: String] = [:]
        for var image in images {
            live.append("Building \(image.names.joined(separator: ", "))\n")
            // Another namespace may be building a base of the same name.
            for (name, digest) in digests {
                image.rename(image: name, to: "\(try ImageReference(name).name)@\(digest)")
            }
            let digest: String? = try await build(image, live).first?.digest
            for name in image.names { digests[name] = digest }
        }
        result = .succeeded
        return digests
    }

    /// Files of two contexts can have the same name, size and time, so each context has its own key.
    private func contextKey(of image: ImageBuild) -> String? {
        let paths: [String] = image.directories + [image.file ?? ""]
        let words: [String] = paths.map { String($0.dropFirst(job.folder.count)) } + image.contexts.keys.sorted()
        return folderKey.map { "\($0)-\(String(StableHash.of(words.joined(separator: "\0").utf8), radix: 36))" }
    }

    private func build(_ image: ImageBuild, _ live: BuildLog) async throws -> [ImageSummary] {
        let log: Log = Log()
        do {
            // The child has read an untrusted file, so its answer is checked again.
            guard job.previewDomain == nil || image.names.allSatisfy({ $0.utf8.starts(with: job.imagePrefix.utf8) }),
                let folder: String = Builder.path(job.folder, inside: job.directory)
            else { throw Problem(.internal, "the translation of the project has an invalid build") }
            var request: BuildRequest = try BuildRequest(
                image, inside: folder, caller: caller, namespace: job.app.namespace, cacheKey: cacheKey,
                deadline: deadline)
            (request.memoryBytes, request.fileShare, request.contextKey) = (
                buildMemoryBytes, share, contextKey(of: image)
            )
            request.ceiling = Resources(cpuMillis: 2_000, memoryBytes: 2 << 30)
            request.projectPrefix = job.imagePrefix
            return try await builder.build(request) { text in
                live.append(text)
                let count: Int = log.state.withLock { state in
                    state = (Array((state.tail + text.utf8).suffix(32_768)), state.count + text.utf8.count)
                    return state.count
                }
                guard count > Self.logBytesMax else { return }
                throw Problem(.invalidSpec, "the build printed more than 32 MiB", hint: "make the build print less")
            }
        } catch var problem as Problem {
            if problem.cause == .buildFailed, !image.isRemote, let file: String = image.file {
                problem.detail = "`\(file.dropFirst(job.folder.count + 1))`: \(problem.detail)"
            }
            // Viewers can read the log of a git source, and a hub stores the errors of its deploys.
            let secrets: [Secret] = image.secrets.values.map { value in
                Secret(String(utf8: value.bytes.reversed().drop { $0 <= 32 }.reversed()))
            }
            problem.detail = Secret.hide(secrets, in: problem.detail)
            let tail: String = String(utf8: log.state.withLock { $0.tail })
            throw Failure(problem: problem, buildLog: Array(Secret.hide(secrets, in: tail).utf8))
        }
    }
}

extension StateView {
    fileprivate func projectFacts(of app: ObjectKey) throws -> ProjectJob.Cluster {
        var facts: ProjectJob.Cluster = ProjectJob.Cluster()
        facts.volumes = Set(try volumes(namespace: app.namespace).filter { !$0.deleting }.map(\.key.name))
        facts.level = try meta().level
        guard let row: AppRow = try self.app(app), !row.deleting else { return facts }
        facts.formerNames = try formerNames(of: app)
        facts.services = try services(of: app).filter { !$0.removed }.map { row in
            var spec: ServiceSpec = row.spec
            if !spec.isGlobal { spec.replicas = row.replicas }
            return spec
        }
        return facts
    }
}
