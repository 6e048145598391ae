// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ContainerRuntime
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store

/// Gives the services of a deploy the images that the same app runs in another namespace.
struct ImagePromotion: Sendable {
    let origin: ReleaseOrigin
    /// The service whose image each service gets, by name.
    private(set) var sources: [String: ServiceSpec] = [:]

    /// - Parameters:
    ///   - services: all services that the app is to have. Their images are replaced.
    ///   - present: the app's deployed services.
    init?(
        _ request: PutAppRequest, of app: ObjectKey, services: inout [ServiceSpec], present: [ServiceSpec],
        _ backend: NodeBackend
    ) async throws {
        guard let namespace: String = request.imagesFrom else { return nil }
        try Problem.at("images_from", Validation.name(namespace, kind: "environment"))
        try Self.permitReading(namespace)
        try await backend.catchUp()
        let other: ObjectKey = ObjectKey(namespace: namespace, name: app.name)
        let running: [ServiceSpec]
        (running, origin) = try await backend.state.read { try Self.read(other, $0) }
        let named: [String] = request.services.map(\.name) + (request.patches ?? []).compactMap(\.service)
        // The version of a managed database is a setting of its environment.
        for (index, own) in services.enumerated()
        where own.operatorName == nil && (named.isEmpty || named.contains(own.name)) {
            guard var source: ServiceSpec = try Self.source(of: own, among: running, of: other, request) else {
                continue
            }
            // The same image under another name would restart the tasks.
            if let same = present.first(where: { $0.name == own.name && $0.imageDigest == source.imageDigest }) {
                (source.image, source.imageOwner) = (same.image, same.imageOwner)
            }
            sources[own.name] = source
            (services[index].image, services[index].imageDigest) = (source.image, nil)
        }
    }

    /// The spec with images that are named by digest, because their tags may have moved.
    func pinning(_ spec: AppSpec) throws -> AppSpec {
        var pinned: AppSpec = spec
        for (index, service) in spec.services.enumerated() {
            guard let source: ServiceSpec = sources[service.name], let digest: String = source.imageDigest else {
                continue
            }
            pinned.services[index].image = "\(try ImageReference(source.image).name)@\(digest)"
        }
        return pinned
    }

    private static func permitReading(_ namespace: String) throws {
        guard let caller: Caller = try RequestContext.required()?.caller else { return }
        do throws(Problem) {
            try Authorization.judge(caller, .read, .app, namespace: namespace)
            try Authorization.judge(caller, .read, .image, namespace: namespace)
        } catch {
            throw Problem(
                .forbidden, "cannot take the images of `\(namespace)`: \(error.detail)",
                hint: "use a token that may read both environments: create it without --namespace")
        }
    }

    private static func read(_ app: ObjectKey, _ view: StateView) throws -> ([ServiceSpec], ReleaseOrigin) {
        guard try view.app(app)?.deleting == false else {
            throw Problem(
                .notFound, "environment `\(app.namespace)` has no app `\(app.name)`",
                hint: "deploy it there first: hivemind up --environment \(app.namespace)")
        }
        // These images have not passed their health checks.
        if let state = try view.rollout(app: app)?.state, state == .running || state == .failed {
            throw Problem(
                .conflict,
                "the rollout of app `\(app)` \(state == .running ? "has not finished" : "has failed"): nothing was deployed",
                hint: "try again when it has succeeded; see `hivemind rollout status \(app.argument)`")
        }
        let running: [ServiceSpec] = try view.services(of: app).filter { !$0.removed }.map(\.spec)
        let digests: Set<String?> = Set(running.map(\.imageDigest))
        let same: [ReleaseRow] = try view.releases(of: app).filter {
            $0.rollout?.state != .rolledBack && Set($0.services.map(\.imageDigest)) == digests
        }
        let commits: [String] = try same.compactMap { try ReleaseOrigin.of($0, in: app.namespace, view)?.commit }
        return (
            running, ReleaseOrigin(commit: commits.first, imagesFrom: app.namespace, imagesRelease: same.first?.number)
        )
    }

    /// Nil if the service keeps the image that the request names.
    private static func source(
        of own: ServiceSpec, among running: [ServiceSpec], of app: ObjectKey, _ request: PutAppRequest
    )
        throws -> ServiceSpec?
    {
        func refusal(_ why: String, hint: String) -> Problem {
            Problem(
                .conflict, "service `\(own.name)` cannot take its image from `\(app.namespace)`: \(why)", hint: hint)
        }
        let candidates: [ServiceSpec] = running.filter { $0.operatorName == nil && $0.imageDigest != nil }
        guard
            let source = candidates.first(where: { $0.name == own.name })
                ?? candidates.first(where: { $0.image == own.image })
        else {
            guard request.unbuilt?.contains(own.image) == true else { return nil }
            throw refusal(
                "it does not run there", hint: "deploy it there first: hivemind up --environment \(app.namespace)")
        }
        // One environment has replaced the program, as when staging has a fake mail server.
        if [own, source].contains(where: { $0.labels[ServiceSpec.ownImageLabel] != nil }),
            try ImageReference(own.image).name != ImageReference(source.image).name
        {
            guard request.unbuilt?.contains(own.image) == true else { return nil }
            throw refusal("it runs `\(source.image)` there", hint: "build it in both environments, or in neither")
        }
        guard own.otherContainers.isEmpty else {
            throw refusal("it has several containers", hint: "name its images by digest")
        }
        // A limited token can choose the content of its namespace's images.
        guard source.imageOwner == nil || !Authorization.reachesNode(own) || Authorization.reachesNode(source) else {
            throw refusal(
                "it has access to its node only here", hint: "give it the same privileges in both environments")
        }
        return source
    }
}

extension Deployer {
    /// Adds the file to change to a conflict between two environments.
    func namingEnvironmentFile<Value>(of request: PutAppRequest, _ body: () async throws -> Value) async throws -> Value
    {
        do { return try await body() } catch var problem as Problem {
            guard let name: String = request.services.environment else { throw problem }
            if problem.subject?.kind == "domain", name == "production", problem.owner?.name == "default" {
                problem.advice = "if your production runs in namespace `default`, leave out --environment"
            } else if problem.subject?.kind == "domain" {
                problem.advice = """
                    give this environment its own `x-hivemind: {routes: [...]}` in compose.\(name).yaml, or use a host \
                    without a dot, which gets a name in each environment
                    """
            } else if problem.code == .portConflict {
                problem.advice =
                    "give the service `ports: !reset []` or `ports: !override [...]` in compose.\(name).yaml"
            }
            throw problem
        }
    }
}
