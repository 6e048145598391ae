// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import HTTPAPI
package import Model
package import Store

/// The one plan and the one apply of a deploy. Every front end translates its input into a `PutAppRequest` and calls this.
///
/// The caller is the authority of the running task, as for every write. Both methods start with `prepare`, so a plan
/// rejects what the apply rejects.
package struct Deployer: Sendable {
    package struct Options: Sendable {
        package var condition: Precondition
        /// The ID of an earlier plan, which must still hold.
        package var plan: String?
        /// The CPU and memory of the request replace an automatic size.
        package var exactSize: Bool
        /// False if the daemon itself has set the digests and owners of the images: they are not looked up, and their
        /// volumes are not added.
        package var choosesImages: Bool

        package init(
            condition: Precondition = .none, plan: String? = nil, exactSize: Bool = false, choosesImages: Bool = true
        ) {
            self.condition = condition
            self.plan = plan
            self.exactSize = exactSize
            self.choosesImages = choosesImages
        }
    }

    let backend: NodeBackend
    /// Looks up what the name of an image means now.
    var resolve: @Sendable (String) async throws -> ResolvedImage

    /// Each round has a winner, so this many concurrent changes to one app all succeed.
    private static let attemptsMax: Int = 20
    /// A request for the whole app does not depend on the present one, so it then stops yielding to other writes.
    private static let conditionalAttemptsMax: Int = 3

    package init(_ backend: NodeBackend) {
        self.backend = backend
        resolve = backend.effects.runtime.resolve(image:)
    }

    /// A deployer for which these tags have these digests, whatever their registries say by now.
    package func pinning(_ digests: [String: String]) -> Deployer {
        var pinned = self
        pinned.resolve = { [resolve] image in
            try await resolve(digests[ScopedName(image).name].map { "\(image)@\($0)" } ?? image)
        }
        return pinned
    }

    /// Writes the release with its files in one command, and returns before the tasks run.
    ///
    /// The write is conditional on the app that was merged and compared. If another write comes first, it starts again.
    package func apply(_ request: PutAppRequest, for app: ObjectKey, _ options: Options = Options()) async throws
        -> Written<AppView>
    {
        try await namingEnvironmentFile(of: request) { try await attempt(request, for: app, options) }
    }

    private func attempt(_ request: PutAppRequest, for app: ObjectKey, _ options: Options) async throws -> Written<
        AppView
    > {
        for attempt in 1...Self.attemptsMax {
            let needsNewest: Bool = attempt > 1 || request.isPartial || options.plan != nil
            if needsNewest { try await backend.catchUp() }
            var deploy: PreparedDeploy = try await prepare(request, for: app, options, isPlan: false)
            if let id = options.plan {
                try facts(of: deploy, try await outlook(of: deploy.command, deploy.given)).check(id, of: app)
            }
            let isOwnCondition: Bool =
                options.condition == .none
                && (request.isPartial || options.plan != nil || attempt <= Self.conditionalAttemptsMax)
            if isOwnCondition { deploy.command.condition = deploy.version.map(Precondition.version) ?? .absent }
            // The state remembers the rejection of an idempotency key.
            let key: String? = NodeBackend.writeKey.map { attempt == 1 ? $0 : "\($0)/\(attempt)" }
            do { return try await write(deploy, idempotencyKey: key) } catch let problem as Problem {
                guard isOwnCondition, problem.code == .preconditionFailed else { throw problem }
            }
        }
        throw Problem(
            .conflict, "app `\(app)` was changed \(Self.attemptsMax) times during this deploy: nothing was deployed",
            hint: "try again")
    }

    private func write(_ deploy: PreparedDeploy, idempotencyKey: String?) async throws -> Written<AppView> {
        var command: PutApp = deploy.command
        if DryRun.current == nil {
            try await stageLargeFiles(of: &command)
            command.project = try await sealed(deploy.request.project)
        }
        let (index, effect) = try await backend.write(.putApp(command), idempotencyKey: idempotencyKey)
        // The key belongs to the release alone.
        return try await NodeBackend.$writeKey.withValue(nil) { try await finish(deploy, at: index, effect) }
    }

    private func finish(_ deploy: PreparedDeploy, at index: UInt64, _ effect: Applied.Effect) async throws
        -> Written<AppView>
    {
        let key: ObjectKey = deploy.command.spec.key
        try await VolumeOwners(backend).recordVolumeOwners(
            deploy.chosen.spec, imageVolumes: deploy.chosen.imageVolumes, deploy.request.volumes,
            created: deploy.newVolumes)
        for hook in backend.hooks { await hook.deployed(key, backend) }
        var written = Written(value: try await Apps(backend).app(key), created: false, index: index)
        if !deploy.warnings.isEmpty { written.value.warnings = (written.value.warnings ?? []) + deploy.warnings }
        if deploy.version != nil { written.value.losses = [] }
        if case .rollout(let id, let created) = effect { (written.operation, written.created) = (id, created) }
        if let id: String = written.operation { try await deploy.origin.save(forRollout: id, of: key, backend) }
        guard let id = written.operation, !written.created else { return written }
        // The state adjusts a release, and the app may have a newer one by now.
        let release: [ServiceSpec]? = try await backend.state.read { view in
            try view.releases(of: key, number: view.rollout(id: id)?.release).first { $0.rollout?.id == id }?.services
        }
        written.value.losses = try await losses(
            of: deploy.asked.key, from: deploy.present, to: release ?? deploy.command.spec.services)
        return written
    }
}
