// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import Images
internal import Model
internal import Orchestrator
internal import Secrets
internal import Store

/// Looks ahead at the state after a deploy.
extension Deployer {
    /// Without secrets that say the same already: they get no new version. A node without the cluster's key cannot tell.
    func news(among given: [String: String], in namespace: String) async throws -> [String: String] {
        let prefix = "\(FileKind.secret.rawValue)/"
        let names = given.keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
        guard !names.isEmpty else { return given }
        let known = try await backend.state.read { view in
            try names.compactMap { try view.newestSecret(ObjectKey(namespace: namespace, name: $0)) }
        }
        var news = given
        for row in known {
            guard let content = try? SecretResponder(state: backend.state, files: backend.seal.files).open(row) else {
                continue
            }
            let key = prefix + row.key.name
            if news[key] == PutAppRequest.mark(of: content.bytes) { news[key] = nil }
        }
        return news
    }

    /// The app as it is and as it would be, from the state itself.
    func outlook(of deploy: PutApp, _ given: [String: String]) async throws -> Outlook {
        let (spec, key): (AppSpec, ObjectKey) = (deploy.spec, deploy.spec.key)
        let provided: [ObjectKey] = try await backend.state.read { view in
            try backend.serviceOperators.flatMap { try $0.providedSecrets(for: spec, in: view) }
        }
        var earlier: [Change] = provided.map { .putSecret(PutSecret(secret: $0, sealedData: "")) }
        if deploy.files == nil { earlier += Self.made(given, for: spec) }
        let changes = earlier + [.putApp(deploy)]
        if let level = changes.map(\.level).max(), level > .previous { try await backend.core.require(level) }
        let volumes = Set(
            spec.services.flatMap { $0.volumes(of: ReplicaVolumes.numbers(of: $0.replicas)) })
        let result: Result<Outlook, any Error> = await CPUShare.value { [state = backend.state, changes] in
            Result {
                let read = try state.preview(changes, now: Clock.now()) { view in
                    let homes = try view.volumeHomes().filter { $0.key.namespace == key.namespace }
                    let mine = homes.filter { volumes.contains($0.key.name) }.map { ($0.key.name, $0.value.raw) }
                    return (
                        index: try view.meta().appliedIndex, version: try view.app(key)?.version,
                        services: try view.services(of: key).filter { !$0.removed }.map(\.spec),
                        places: PlanPlaces(
                            try view.nodes(), volumes: Dictionary(keepingFirst: mine))
                    )
                } after: { view in
                    try AppPicture(view, key)
                }
                guard let picture = read.after else { throw Apps.unknownApp(key) }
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
                let key = spec.key.sibling(name)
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
        return try await backend.state.read { view in
            let nodes = try view.nodes()
            let scheduler = Scheduler(try ClusterPicture(view, nodes: nodes), now: now)
            let forecast = try DeployForecast(picture, scheduler) { try view.addresses(in: $0.subnet) }
            return (
                forecast.services, Dictionary(keepingFirst: nodes.map { ($0.id, $0.name) })
            )
        }
    }

    /// The names of the nodes that have all of this image.
    func holders(of image: ImagePlanView) async throws -> [String] {
        guard let reference = try? ImageReference(image.name).description else { return [] }
        func isWhole(_ held: HeldImage?) -> Bool { held?.digest == image.digest && held?.arrival == nil }
        var names: [String] = []
        do {
            if isWhole(try await backend.effects.runtime.held(image: reference)) { names.append(backend.identity.name) }
        } catch {
            throw backend.problem(for: error)
        }
        // A node that does not answer in time is not worth fetching from.
        names += await backend.images.search(reference).sources.filter { isWhole($0.image) }.map(\.name)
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

    /// The services after the deploy. Files that it writes have no version yet.
    var after: [ServiceSpec] {
        picture.services.filter { !$0.removed }.map { row in
            var spec = row.spec
            spec.setVersions { _, version in version.flatMap { $0 > index ? nil : $0 } }
            return spec
        }
    }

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
            stored: after, places: places, salt: salt)
    }
}
