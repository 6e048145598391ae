// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import AppManagement
package import Backend
package import Builds
internal import ClusterAdmin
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
    ///   - caller: owns the built images.
    ///   - cacheKey: and `deadline` are those of `BuildRequest`.
    package init(
        _ job: ProjectJob, as caller: Caller, backend: NodeBackend, builder: Builder, cacheKey: String, deadline: Int64
    ) {
        var job = job
        job.cacheKey = cacheKey
        // A caller that lacks a permission must never build under a name that others use.
        job.keepsOlderImages = caller.without.isEmpty
        (self.job, self.caller, self.backend, self.builder) = (job, caller, backend, builder)
        (self.share, self.deadline) = (caller.share, deadline)
    }

    /// Changes nothing and builds nothing.
    package func plan() async throws -> AppPlanView {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        let (project, job): (ProjectTranslation, ProjectJob) = try await translate(turn)
        let running: [ServiceSpec] = job.cluster.services
        var (plan, builds): (AppPlanView, [ImageBuild]) = try await plan(project, running: running)
        (plan.findings, plan.builds) = (project.findings, builds.map(\.image))
        return plan
    }

    /// Like `plan`, for a form: a fault of the project or a rejection comes with the inputs that could resolve it.
    package func review() async throws -> ProjectReview {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        var (project, job): (ProjectTranslation, ProjectJob) = try await translate(turn, isReview: true)
        let running: [ServiceSpec] = job.cluster.services
        var review: ProjectReview = ProjectReview(inputs: project.inputs ?? ProjectInputs())
        review.problem = project.problem
        guard project.problem == nil else { return review }
        review.inputs.missingSecrets = try await Deployer(backend).missingSecrets(of: project.request, app: job.app)
        for name in review.inputs.missingSecrets {
            let assumed: AppFile = AppFile(kind: .secret, name: name, data: SecretBytes([0x78]), shared: true)
            project.request.files = (project.request.files ?? []) + [assumed]
        }
        do {
            var (plan, builds): (AppPlanView, [ImageBuild]) = try await plan(project, running: running)
            (plan.findings, plan.builds) = (project.findings, builds.map(\.image))
            review.plan = plan
        } catch let problem as Problem {
            review.problem = caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
        }
        return review
    }

    package func apply() async throws -> Outcome {
        let turn: ProjectTranslator.Turn = ProjectTranslator.Turn(for: share)
        defer { turn.end() }
        var (project, job): (ProjectTranslation, ProjectJob) = try await translate(turn)
        let running: [ServiceSpec] = job.cluster.services
        // A deploy that would be rejected builds nothing.
        let builds: [ImageBuild] = project.builds.isEmpty ? [] : try await plan(project, running: running).builds
        // Builds take long, so a large project gives up its files and its turn meanwhile.
        let dropsFiles: Bool = !builds.isEmpty && turn.isHeld
        if dropsFiles {
            project.request.files = nil
            turn.end()
        }
        // The key belongs to the write of the release, not to the jobs that build.
        try await NodeBackend.$writeKey.withValue(nil) { try await build(builds) }
        if dropsFiles {
            try await turn.begin()
            let again: ProjectTranslation = try await translate(job, turn)
            project.request.files = again.request.files
        }
        if !builds.isEmpty { try await afterBuilds() }
        try await beforeApply()
        let (request, app): (PutAppRequest, ObjectKey) = (Self.request(project, building: builds), job.app)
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

    /// - Returns: also the images that must be built.
    private func plan(_ project: ProjectTranslation, running: [ServiceSpec]) async throws -> (
        plan: AppPlanView, builds: [ImageBuild]
    ) {
        func plan(building builds: [ImageBuild]) async throws -> (AppPlanView, [ImageBuild]) {
            if !builds.isEmpty { try permitBuilds() }
            var request: PutAppRequest = Self.request(project, building: builds)
            request.strict = isStrict
            var view: AppPlanView = try await (authority ?? Authority.required()).perform {
                try await Deployer(backend).plan(request, for: job.app, options)
            }
            view.privileges = Authorization.privileges(of: request.services)
            return (view, builds)
        }
        let stored: [ImageSummary] = project.builds.isEmpty ? [] : try await ImageLibrary(backend).images().items
        let missing: [ImageBuild] = project.builds.filter { build in
            !stored.contains { $0.name == build.image && $0.namespace == caller.namespace }
        }
        // Another node may have built the images that already run. Building them again would restart their services.
        var new: [ImageBuild] = missing.filter { build in !running.contains { $0.image == build.image } }
        for build in missing.reversed() where !new.contains(build) {
            // A build needs its bases on this node.
            let isBase: Bool = new.contains { $0.contextImages.values.contains(build.image) }
            if isBase { new = missing.filter { $0 == build || new.contains($0) } }
        }
        do { return try await plan(building: new) } catch let problem as Problem
            where problem.code == .imageNotFound && new.count < missing.count
        {
            return try await plan(building: missing)
        }
    }

    private static func request(_ project: ProjectTranslation, building builds: [ImageBuild]) -> PutAppRequest {
        var request: PutAppRequest = project.request
        for build in builds { request.given = (request.given ?? [:]).merging(["image/\(build.image)": "built"]) { $1 } }
        return request
    }

    private func build(_ images: [ImageBuild]) async throws {
        guard !images.isEmpty else { return }
        let secrets: [Secret] = images.flatMap(\.secrets.values).map {
            Secret(String(decoding: $0.bytes, as: UTF8.self))
        }
        let live: BuildLog = BuildLog.begin(for: job.app, on: backend, hiding: secrets + passwords(in: job.env))
        var result: BuildLogView.State = .failed
        defer { live.end(result) }
        for image in images {
            live.append("Building \(image.image)\n")
            try await build(image, live)
        }
        result = .succeeded
    }

    private func build(_ image: ImageBuild, _ live: BuildLog) async throws {
        let log: Log = Log()
        do {
            // The child has read an untrusted file, so its answer is checked again.
            guard image.image.utf8.starts(with: job.imagePrefix.utf8),
                let folder: String = Builder.path(job.folder, inside: job.directory)
            else { throw Problem(.internal, "the translation of the project has an invalid build") }
            var request: BuildRequest = try BuildRequest(
                image, inside: folder, caller: caller, namespace: job.app.namespace, cacheKey: job.cacheKey,
                deadline: deadline)
            (request.basePull, request.memoryBytes, request.fileShare) = (.always, buildMemoryBytes, share)
            request.ceiling = Resources(cpuMillis: 2_000, memoryBytes: 2 << 30)
            request.projectPrefix = job.imagePrefix
            try await builder.build(request) { text in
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
                Secret(String(decoding: value.bytes.reversed().drop { $0 <= 32 }.reversed(), as: UTF8.self))
            }
            problem.detail = Secret.hide(secrets, in: problem.detail)
            let tail: String = String(decoding: log.state.withLock { $0.tail }, as: UTF8.self)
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
