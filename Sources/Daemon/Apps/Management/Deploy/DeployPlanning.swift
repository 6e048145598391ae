// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import Idioms
package import Model
internal import Orchestrator
internal import Store

extension Deployer {
    /// Shows what `apply` would do with the same request, and changes nothing. It reads this node's state as it is.
    /// - Throws: what `apply` would throw. Unless the request is `strict`, missing images and capacity are only reported.
    package func plan(_ request: PutAppRequest, for app: ObjectKey, _ options: Options = Options()) async throws
        -> AppPlanView
    {
        try await namingEnvironmentFile(of: request) { try await makePlan(request, for: app, options) }
    }

    private func makePlan(_ request: PutAppRequest, for app: ObjectKey, _ options: Options) async throws -> AppPlanView
    {
        let deploy: PreparedDeploy = try await prepare(request, for: app, options, isPlan: true)
        let services: [ServiceSpec] = deploy.command.spec.services, given: [String: String] = deploy.given
        _ = try await backend.admit(.putApp(deploy.command), judgesScans: false)
        // An image without a digest is not built yet, or the plan reports why it was not found.
        try await backend.enforceScans(
            of: services.flatMap(\.containers).filter { $0.imageDigest != nil }, in: app.namespace)
        let news = try await self.news(among: given, in: app.namespace)
        let outlook = try await self.outlook(of: deploy.command, news)
        let facts: PlanFacts = try facts(of: deploy, outlook)
        if let id = options.plan { try facts.check(id, of: app) }

        let images: [String: ImagePlanView] = try await images(of: deploy)
        let built: Set<String> = Set(images.keys.filter { given["image/\($0)"] != nil })
        var view: AppPlanView = AppPlanView(
            id: facts.id, name: app.name, namespace: app.namespace, version: outlook.version,
            services: try PlannedServices(outlook).views(
                try await forecast(outlook.picture), images, built: built),
            warnings: deploy.warnings.nilIfEmpty)
        if deploy.command.files != nil { view.acceptsFiles = true }
        if !outlook.changedFiles.isEmpty { view.changedFiles = outlook.changedFiles.map(\.description) }
        let release: [ServiceSpec] = outlook.picture.services.filter { !$0.removed }.map(\.deployed)
        view.losses = try await losses(of: deploy.asked.key, from: deploy.present, to: release)
        var changes: [SpecChange] = try SpecChange.ofDeploy(from: deploy.present, to: release).map(
            PlannedServices.masked)
        changes += view.services.flatMap(\.changes).filter(\.awaitsBuild)
        changes += Self.contents(of: deploy, outlook)
        changes += view.services.filter { $0.action == .restarted }.map {
            SpecChange(service: $0.name, field: "tasks", from: nil, to: "replaced")
        }
        view.changes = changes
        return view
    }

    func facts(of deploy: PreparedDeploy, _ outlook: Outlook) throws -> PlanFacts {
        var given: [String: String] = deploy.given
        for file in deploy.request.files ?? [] where file.shared != true && given["\(file.key)"] == nil {
            given["\(file.key)"] = file.data.map { PutAppRequest.mark(of: $0.bytes) }
        }
        // A generated password differs between a plan and its deploy, and so does the version that it would get.
        for file in deploy.request.files ?? [] where file.shared == true && file.kind == .secret {
            given["\(file.key)"] = "once"
        }
        if let domains = deploy.request.domains { given["domains"] = domains.sorted().joined(separator: ",") }
        if let names = deploy.command.recreate { given["recreate"] = names.joined(separator: ",") }
        return try outlook.facts(
            asked: deploy.asked, given, chosen: deploy.command.spec, salt: backend.identity.clusterID)
    }

    /// - Parameter release: the services after the deploy.
    func losses(of key: ObjectKey, from present: [ServiceSpec], to release: [ServiceSpec]) async throws -> [DeployLoss]
    {
        var losses: [DeployLoss] = DeployLoss.between(present, release)
        let edited: ReplacedSecrets = try await backend.state.read { try $0.replacedSecrets(of: key, kind: .config) }
        for (file, version) in edited.versions.sorted(on: \.key) {
            guard let owner: ServiceSpec = present.first(where: { $0.version(of: file) == version }),
                release.contains(where: { $0.version(of: file) ?? version != version })
            else { continue }
            let text: String = "config `\(file.name)` loses the content of `config set`"
            losses.append(DeployLoss(.config, service: owner.name, name: file.name, text))
        }
        guard present.map(\.name).sorted() != release.map(\.name).sorted() else { return DeployLoss.sorted(losses) }
        // A route that was added by hand stays, but may lose the service that it points to.
        func rows(_ specs: [ServiceSpec]) -> [ServiceRow] {
            specs.map { ServiceRow(app: key, name: $0.name, replicas: $0.replicas, generation: 0, spec: $0) }
        }
        let declared: Set<String> = Set((present + release).flatMap { $0.routes ?? [] }.map(\.address))
        for route in try await backend.state.read({ try $0.webRoutes(namespace: key.namespace) })
        where route.app == key && route.spec.redirect == nil && !declared.contains("\(route.address)") {
            guard let old = WebPlan.service(named: route.spec.service, of: key.name, rows(present)),
                WebPlan.service(named: route.spec.service, of: key.name, rows(release)) == nil
            else { continue }
            let text: String = "the route \(route.address) no longer points to `\(old.name)` and stops answering"
            losses.append(DeployLoss(.route, service: old.name, name: "\(route.address)", text))
        }
        return DeployLoss.sorted(losses)
    }

    /// The secrets and configs of an existing app that get new content.
    private static func contents(of deploy: PreparedDeploy, _ outlook: Outlook) -> [SpecChange] {
        guard outlook.version != nil else { return [] }
        let written: [FileKey] = (deploy.command.files ?? []).filter {
            $0.data != nil && $0.shared != true
        }.map(\.key)
        return Set(written + outlook.changedFiles).sorted().map {
            SpecChange(service: "-", field: "\($0.kind.rawValue) \($0.name)", from: nil, to: "new content")
        }
    }

    /// The images by name, each with the nodes that have it.
    private func images(of deploy: PreparedDeploy) async throws -> [String: ImagePlanView] {
        var images: [String: ImagePlanView] = deploy.images
        for service in deploy.command.spec.services where images[service.image] == nil {
            images[service.image] = ImagePlanView(name: service.image, digest: service.imageDigest)
        }
        let held: [ImagePlanView] = deploy.command.spec.services.flatMap(\.containers).compactMap { container in
            images[container.image]?.digest.map { ImagePlanView(name: container.storedImage, digest: $0) }
        }
        for (image, nodes) in try await ImageQuestions.answers(to: held, { try await holders(of: $0) }) {
            images[ScopedName(image.name).name]?.nodes = nodes
        }
        return images
    }
}
