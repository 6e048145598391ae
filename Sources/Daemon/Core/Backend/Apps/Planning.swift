// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
internal import DaemonSupport
internal import Images
package import Model
internal import Orchestrator
internal import Secrets
package import Store
internal import Synchronization

/// What a deploy would do, and deploys that do just that.
extension NodeBackend {
    /// - Parameters:
    ///   - spec: the validated services of `request`.
    ///   - id: of an earlier plan, which must still hold; nil for none.
    /// - Throws: what the deploy itself would be refused for, but for images: the plan says of each where it is.
    package func planApp(
        _ spec: AppSpec, _ request: PutAppRequest, expecting id: String?
    ) async throws -> AppPlanView {
        let (given, pull) = (request.given ?? [:], request.pull ?? [:])
        try await refuseTakenPorts(of: spec.services)
        let files = try await deployFiles(of: request, app: spec.key, isPlan: true)
        try await permit(files.change(PutApp(spec: spec)))
        try await enforcePolicies(on: .putApp(PutApp(spec: spec)), judgesScans: false)
        let owned = try await withImageOwners(spec, pull: pull)
        let routes = try await checkRoutes(request, of: owned)
        let asked = Mutex<[String: ImagePlanView]>([:])
        // What is to be built is looked for nowhere.
        let unbuilt = Set(spec.services.filter { given["image/\($0.image)"] == nil }.map(\.name))
        let policies = pull.filter { unbuilt.contains($0.key) }
        var chosen = try await chooseImages(of: owned, pull: policies) { [self] stored in
            let name = ScopedName(stored).name
            guard given["image/\(name)"] == nil else { return nil }
            do {
                let found = try await effects.runtime.resolve(image: stored)
                let view = ImagePlanView(name: name, digest: found.digest, isInRegistry: !found.isLocal)
                asked.withLock { $0[name] = view }
                return found
            } catch let error as CancellationError {
                throw error
            } catch {
                if request.strict == true { throw problem(for: error) }
                let view = ImagePlanView(name: name, reason: reason(for: error))
                asked.withLock { $0[name] = view }
                return nil
            }
        }
        // An image without a digest is not built yet, or the plan reports why it was not found.
        try await enforceScans(
            of: chosen.spec.services.flatMap(\.containers).filter { $0.imageDigest != nil }, in: spec.key.namespace)
        try await checkVolumeOwners(chosen, request.volumes)
        var images = asked.withLock { $0 }
        let news = try await news(among: given, in: spec.key.namespace)
        let outlook = try await outlook(of: &chosen.spec, news, files: files, then: routes)
        if request.strict == true { try await refuseWithoutRoom(for: chosen.spec, given: news, files: files) }
        // Also what is no news: not every node can tell.
        let facts = try outlook.facts(asked: spec, given, chosen: chosen.spec, salt: identity.clusterID)
        if let id { try facts.check(id, of: spec.key) }

        for service in chosen.spec.services where images[service.image] == nil {
            images[service.image] = ImagePlanView(name: service.image, digest: service.imageDigest)
        }
        let held = chosen.spec.services.flatMap(\.containers).compactMap { container in
            images[container.image]?.digest.map { ImagePlanView(name: container.storedImage, digest: $0) }
        }
        for (name, nodes) in try await holders(of: Array(Set(held))) {
            images[ScopedName(name).name]?.nodes = nodes
        }
        let forecast = try await forecast(outlook.picture)
        let taken: [Reason] = try await takenPorts(chosen.spec.services)
        let warnings = chosen.doubts + (try await sharedVolumes(spec.key, chosen.spec.services)) + taken
        let built = Set(images.keys.filter { given["image/\($0)"] != nil })
        var view = AppPlanView(
            id: facts.id, name: spec.key.name, namespace: spec.key.namespace, version: outlook.version,
            services: try PlannedServices(outlook).views(forecast, images, built: built),
            warnings: warnings.isEmpty ? nil : warnings)
        if files.files != nil { view.acceptsFiles = true }
        let changed = outlook.changedFiles
        if !changed.isEmpty { view.changedFiles = changed.map(\.description) }
        return view
    }

    /// - Throws: `preconditionFailed` when something is not as it was when the plan was made.
    package func putApp(
        _ spec: AppSpec, _ condition: Precondition, plan id: String, given: [String: String],
        pull: [String: PullPolicy],
        files: DeployFiles, volumes: VolumeClaims? = nil
    ) async throws -> Written<AppView> {
        try await catchUp()
        try await refuseTakenPorts(of: spec.services)
        let chosen = try await chooseImages(of: try await withImageOwners(spec, pull: pull), pull: pull, resolve)
        var previewed = chosen.spec
        let outlook = try await outlook(of: &previewed, given, files: files)
        try outlook.facts(asked: spec, given, chosen: chosen.spec, salt: identity.clusterID).check(id, of: spec.key)
        // Nobody comes in between: the app must still be the one that was looked at.
        let isThere = outlook.version.map(Precondition.version) ?? .absent
        return try await put(chosen, condition == .none ? isThere : condition, files: files, volumes: volumes)
    }

    /// Without secrets that say the same already: they get no new version. A node without the cluster's key cannot tell.
    func news(among given: [String: String], in namespace: String) async throws -> [String: String] {
        let prefix = "\(FileKind.secret.rawValue)/"
        let names = given.keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
        guard !names.isEmpty else { return given }
        let known = try await state.read { view in
            try names.compactMap { try view.newestSecret(ObjectKey(namespace: namespace, name: $0)) }
        }
        var news = given
        for row in known {
            guard let content = try? SecretResponder(state: state, files: seal.files).open(row) else { continue }
            let key = prefix + row.key.name
            if news[key] == PutAppRequest.mark(of: content.bytes) { news[key] = nil }
        }
        return news
    }

    /// The app as it is and as it would be, from the state itself.
    /// - Parameters:
    ///   - spec: gets back volumes that an image asked for which cannot be looked at now.
    ///   - later: changes that follow the deploy, and must be accepted too.
    func outlook(
        of spec: inout AppSpec, _ given: [String: String], files: DeployFiles, then later: [Change] = []
    ) async throws -> Outlook {
        let key = spec.key
        let (services, former) = try await state.read { (try $0.services(of: key), try $0.formerNames(of: key)) }
        let present = services.filter { !$0.removed }
        for index in spec.services.indices where spec.services[index].imageDigest == nil {
            let service = spec.services[index]
            let made = present.first { $0.name == service.name }?.spec.mounts.filter {
                ImageVolumes.made($0, service: service.name, app: key.name, formerly: former)
            }
            spec.services[index].mounts += ImageVolumes.mounts(
                (made ?? []).map(\.target), for: service, of: key.name, kept: made ?? [])
        }
        let earlier = files.files == nil ? Self.made(given, for: spec) : []
        let changes = earlier + [files.change(PutApp(spec: spec))] + later
        if let level = changes.map(\.level).max(), level > .first { try await core.require(level) }
        let volumes = Set(
            spec.services.flatMap { $0.volumes(of: ReplicaVolumes.numbers(of: $0.replicas)) })
        let result: Result<Outlook, any Error> = await Thread.value { [state = state, changes] in
            Result {
                let read = try state.preview(changes, now: Clock.now()) { view in
                    let homes = try view.volumeHomes().filter { $0.key.namespace == key.namespace }
                    let mine = homes.filter { volumes.contains($0.key.name) }.map { ($0.key.name, $0.value.raw) }
                    return (
                        index: try view.meta().appliedIndex, version: try view.app(key)?.version,
                        services: try view.services(of: key).filter { !$0.removed }.map(\.spec),
                        places: PlanPlaces(
                            try view.nodes(), volumes: Dictionary(mine, uniquingKeysWith: { first, _ in first }))
                    )
                } after: { view in
                    try AppPicture(view, key)
                }
                guard let picture = read.after else { throw NodeBackend.unknownApp(key) }
                return Outlook(
                    index: read.before.index, version: read.before.version, before: read.before.services,
                    places: read.before.places,
                    picture: picture)
            }
        }
        return try result.get()
    }

    /// Secrets and configs that come before the deploy, as far as the app has them; what is in them makes no difference here.
    private static func made(_ given: [String: String], for spec: AppSpec) -> [Change] {
        FileKind.allCases.flatMap { kind -> [Change] in
            let names = Set(spec.services.flatMap { $0[kind].map(\.name) })
            return names.sorted().filter { given["\(kind.rawValue)/\($0)"] != nil }.map { name in
                let key = ObjectKey(namespace: spec.key.namespace, name: name)
                switch kind {
                case .config: return .putConfig(PutConfig(config: key, data: "", condition: .none))
                case .secret: return .putSecret(PutSecret(secret: key, sealedData: ""))
                }
            }
        }
    }

    func forecast(_ picture: AppPicture) async throws -> (
        services: [DeployForecast.Service], names: [NodeID: String]
    ) {
        let now = Clock.now()
        return try await state.read { view in
            let nodes = try view.nodes()
            let scheduler = Scheduler(try ClusterPicture(view, nodes: nodes), now: now)
            let forecast = try DeployForecast(picture, scheduler) { try view.addresses(in: $0.subnet) }
            return (
                forecast.services, Dictionary(nodes.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
            )
        }
    }

    /// So many images are asked for at the same time.
    private static let questionsMax = 8

    /// Names of the nodes that have just these images, whole.
    private func holders(of images: [ImagePlanView]) async throws -> [String: [String]] {
        var holders: [String: [String]] = [:]
        for first in stride(from: 0, to: images.count, by: Self.questionsMax) {
            let some = images[first..<min(images.count, first + Self.questionsMax)]
            try await withThrowingTaskGroup(of: (String, [String]).self) { group in
                for image in some { group.addTask { (image.name, try await self.holders(of: image)) } }
                for try await (name, nodes) in group { holders[name] = nodes }
            }
        }
        return holders
    }

    private func holders(of image: ImagePlanView) async throws -> [String] {
        guard let reference = try? ImageReference(image.name).description else { return [] }
        func isWhole(_ held: HeldImage?) -> Bool { held?.digest == image.digest && held?.arrival == nil }
        var names: [String] = []
        do { if isWhole(try await effects.runtime.held(image: reference)) { names.append(identity.name) } } catch {
            throw problem(for: error)
        }
        // A node that does not answer in time is not worth fetching from.
        for (node, answer) in try await calls.askOthers(ImageCall.image(reference), deadline: NodeImages.answerLimit) {
            if case .success(let answer) = answer, isWhole(answer.image) { names.append(node.name) }
        }
        return names.sorted()
    }
}

/// An app now, and right after a deploy.
struct Outlook: Sendable {
    /// The applied index before the deploy: versions above it do not exist yet.
    var index: UInt64
    /// Nil where there is none.
    var version: UInt64?
    var before: [ServiceSpec]
    var places: PlanPlaces
    var picture: AppPicture

    /// Secrets and configs of which a service gets another version.
    var changedFiles: [FileKey] {
        var changed: Set<FileKey> = []
        for row in picture.services where !row.removed {
            guard let old = before.first(where: { $0.name == row.name }) else { continue }
            for file in row.spec.fileKeys {
                if let version = old.version(of: file), version != row.spec.version(of: file) { changed.insert(file) }
            }
        }
        return changed.sorted()
    }

    func facts(
        asked: AppSpec, _ given: [String: String], chosen: AppSpec, salt: String
    ) throws -> PlanFacts {
        try PlanFacts(
            version: version ?? 0, asked: asked.services, given: given, chosen: chosen.services,
            stored: picture.services.filter { !$0.removed }.map(\.spec), places: places, salt: salt)
    }
}
