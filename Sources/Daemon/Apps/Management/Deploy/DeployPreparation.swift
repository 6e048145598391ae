// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store
internal import Synchronization

/// A request that is merged with the present app and has passed the checks that need no write.
struct PreparedDeploy: Sendable {
    /// With all services of the app.
    var request: PutAppRequest
    /// The app that it was merged with; nil and empty if there is none.
    var version: UInt64?
    var present: [ServiceSpec]
    /// The validated spec, before its images were chosen.
    var asked: AppSpec
    var chosen: ImageChoice.ChosenApp
    var command: PutApp
    /// For a plan: the images that were looked up, by name.
    var images: [String: ImagePlanView]
    var newVolumes: Set<String>
    var warnings: [Reason]
    var origin: ReleaseOrigin

    var given: [String: String] { request.given ?? [:] }

}

extension Deployer {
    /// The steps that a plan and an apply share. None of them changes the app.
    /// - Parameter isPlan: secrets are not sealed, and images that are still to be built are not looked up.
    func prepare(_ sent: PutAppRequest, for key: ObjectKey, _ options: Options, isPlan: Bool) async throws
        -> PreparedDeploy
    {
        let caller: Caller? = try RequestContext.required()?.caller
        if let caller { try Authorization.judge(caller, .write, .app, namespace: key.namespace) }
        let (version, present): (UInt64?, [ServiceSpec]) = try await backend.reader.read { view in
            if let delay = try Apps.delayOfDeletion(of: key, in: view) {
                throw Problem(.conflict, "app `\(key)` is being deleted: \(delay.message)", advice: delay.advice)
            }
            return (try view.app(key)?.version, try view.services(of: key).filter { !$0.removed }.map(\.deployed))
        }
        var request: PutAppRequest = sent
        request.services = try sent.services(of: key.name, over: present)
        if let commit: String = sent.commit, !(7...64).contains(commit.utf8.count) || !commit.allSatisfy(\.isHexDigit) {
            request.commit = nil
        }
        let promotion: ImagePromotion? = try await ImagePromotion(
            sent, of: key, services: &request.services, present: present, backend)
        var asked: AppSpec = try Validation.app(AppSpec(key: key, services: request.services))
        try Self.judge(request, asked, by: caller)
        asked = try await DeployRoutes(backend).completingHosts(of: asked)
        let deployGuard: DeployGuard = try await DeployGuard(for: request, of: key, over: present, backend)
        try deployGuard.keepEnvironment(of: request)
        try await deployGuard.keepDomains(in: &asked, of: &request)
        try await deployGuard.keepAccess(in: &asked)
        let canary: CanaryShare? = try request.canary.map { try CanaryShare($0) }
        guard canary == nil || options.plan == nil else {
            throw Problem(.invalidSpec, "a plan cannot be combined with a canary", hint: "omit `canary` or `plan`")
        }
        for hook in backend.hooks {
            asked = try await hook.admit(asked, files: (request.files ?? []).map(\.key), backend)
        }
        try deployGuard.values.check(request, services: asked.services)
        try await deployGuard.keepReplacedSecrets(in: &request)

        var command: PutApp = PutApp(spec: asked, condition: options.condition, canary: canary)
        command.recreate = try recreated(by: request, among: present)
        command.files = try await deployFiles(of: request, app: key, isPlan: isPlan)
        if command.files != nil { command.skipApps = request.skipApps }
        if options.exactSize, try await !backend.state.read({ try $0.serviceSizes(of: key) }).isEmpty {
            command.exactSize = true
        }
        // Before the images are looked up, so that a rejected request contacts no registry.
        try await backend.permit(.putApp(command))
        try await backend.enforcePolicies(on: .putApp(command), judgesScans: false)
        try await PortConflicts(backend).refuseTakenPorts(of: asked.services)
        for serviceOperator in backend.serviceOperators { try await serviceOperator.prepare(asked, backend) }

        var (chosen, images): (ImageChoice.ChosenApp, [String: ImagePlanView]) =
            options.choosesImages
            ? try await chooseImages(of: asked, request, promotion, isPlan: isPlan)
            : (ImageChoice.ChosenApp(spec: asked), [:])
        chosen.spec = try await publishingExposedPorts(of: chosen.spec, over: present)
        let unbuilt: [String] = asked.services.map(\.image).filter { isPlan && request.given?["image/\($0)"] != nil }
        command.spec = try await DeployRoutes(backend).prepareRoutes(
            of: chosen.spec, request, unbuilt: Set(unbuilt))
        try await PortConflicts(backend).refuseWebPorts(of: command.spec)
        let newVolumes: Set<String> = try await VolumeOwners(backend).checkVolumeOwners(
            chosen.spec, imageVolumes: chosen.imageVolumes, request.volumes)
        if !isPlan || request.strict == true {
            let earlier: [String: String] =
                isPlan ? try await news(among: request.given ?? [:], in: key.namespace) : [:]
            try await refuseWithoutRoom(for: command, given: earlier)
        }
        let shared: [Reason] = try await sharedVolumes(key, chosen.spec.services)
        let taken: [Reason] = try await PortConflicts(backend).takenPorts(chosen.spec.services)
        return PreparedDeploy(
            request: request, version: version, present: present, asked: asked, chosen: chosen, command: command,
            images: images, newVolumes: newVolumes, warnings: chosen.doubts + shared + taken,
            origin: promotion?.origin ?? ReleaseOrigin(commit: request.commit))
    }

    /// Warnings about volumes that another app writes as well.
    func sharedVolumes(_ key: ObjectKey, _ services: [ServiceSpec]) async throws -> [Reason] {
        @Sendable func written(_ spec: ServiceSpec, by replicas: Int) -> [String] {
            var spec = spec
            spec.mounts.removeAll(where: \.readOnly)
            return spec.volumes(of: ReplicaVolumes.numbers(of: replicas))
        }
        let wanted = Set(services.flatMap { written($0, by: $0.replicas) })
        guard !wanted.isEmpty else { return [] }
        let others = try await backend.state.read { view in
            let users: [String] = try wanted.flatMap {
                try view.users(ofVolume: key.sibling($0))
            }
            let candidates: [ServiceRow] = try Set(users).sorted().flatMap {
                try view.services(namespace: key.namespace, app: $0)
            }
            return try candidates.filter { other in
                guard other.app != key, !other.removed, other.replicas > 0,
                    written(other.spec, by: other.replicas).contains(where: wanted.contains)
                else { return false }
                guard let job: JobRow = try view.job(other.app) else { return true }
                // A job is kept when it has ended. The app's own jobs are meant to use its volumes.
                return job.endedAt == nil && RunOf(job.spec.service)?.app != key.name
            }
        }
        return others.flatMap { other in
            written(other.spec, by: other.replicas).filter(wanted.contains).sorted().prefix(5).map { name in
                Reason(
                    .volumeFailed,
                    "app `\(other.app.name)` also writes to volume `\(name)`: a database can lose data if two apps "
                        + "write to its files",
                    hint: "use a separate volume for each app, or mount it read-only: --volume \(name):/path:ro")
            }
        }
    }

    /// A deploy may write only files that its services use, and only with the rights that writing them directly takes.
    /// - Parameter caller: nil for the daemon's own work.
    private static func judge(_ request: PutAppRequest, _ spec: AppSpec, by caller: Caller?) throws(Problem) {
        func permit(_ verb: Authorization.Verb, _ kind: Authorization.Kind) throws(Problem) {
            if let caller { try Authorization.judge(caller, verb, kind, namespace: spec.key.namespace) }
        }
        if let caller { try Authorization.judge(caller, spec) }
        // A plan tells whether a secret has the given content.
        if (request.given ?? [:]).keys.contains(where: { $0.hasPrefix("secret/") }) { try permit(.read, .secret) }
        var unused: Set<FileKey> = request.backupSecrets.union(spec.services.flatMap(\.fileKeys))
        for file in request.files ?? [] {
            try file.validate()
            guard unused.remove(file.key) != nil else {
                throw Problem(
                    .invalidSpec, "files: \(file.kind.rawValue) `\(file.name)` is listed twice, or no service uses it")
            }
            try permit(.write, file.kind == .secret ? .secret : .config)
        }
    }

    /// - Returns: nil if no deployed service is named.
    private func recreated(by request: PutAppRequest, among present: [ServiceSpec]) throws -> [String]? {
        let names: Set<String> = Set(request.recreate ?? [])
        if let unknown = names.subtracting(request.services.map(\.name)).min() {
            throw Problem(.invalidSpec, "recreate: the app has no service \(Validation.shown(unknown))")
        }
        let deployed: [String] = names.intersection(present.map(\.name)).sorted()
        guard !deployed.isEmpty else { return nil }
        guard request.canary == nil else {
            throw Problem(.invalidSpec, "`recreate` cannot be combined with a canary", hint: "omit one of them")
        }
        return deployed
    }

    /// A plan that is not strict reports a missing image instead of failing.
    /// - Parameter sources: by service, the one whose image it takes.
    func chooseImagesByName(
        of spec: AppSpec, _ request: PutAppRequest, sources: [String: ServiceSpec] = [:], isPlan: Bool
    ) async throws
        -> (ImageChoice.ChosenApp, [String: ImagePlanView])
    {
        let given: [String: String] = isPlan ? request.given ?? [:] : [:],
            pull: [String: PullPolicy] = request.pull ?? [:]
        var owned: AppSpec = try await ImageChoice(backend).withImageOwners(spec, pull: pull)
        for (index, service) in owned.services.enumerated() {
            if let source: ServiceSpec = sources[service.name] { owned.services[index].imageOwner = source.imageOwner }
        }
        let built: Set<String> = Set(spec.services.filter { given["image/\($0.image)"] != nil }.map(\.name))
        let isLenient: Bool = isPlan && request.strict != true
        let views = Mutex<[String: ImagePlanView]>([:])
        let chosen = try await ImageChoice(backend).chooseImages(
            of: owned, pull: pull.filter { !built.contains($0.key) }
        ) {
            stored in
            let name: String = ScopedName(stored).name
            guard given["image/\(name)"] == nil else { return nil }
            do {
                let found: ResolvedImage = try await resolve(stored)
                views.withLock {
                    $0[name] = ImagePlanView(name: name, digest: found.digest, isInRegistry: !found.isLocal)
                }
                return found
            } catch {
                guard isLenient, !(error is CancellationError) else { throw backend.problem(for: error) }
                let view: ImagePlanView = ImagePlanView(name: name, reason: reason(for: error))
                views.withLock { $0[name] = view }
                return nil
            }
        }
        return (chosen, views.withLock { $0 })
    }
}
