// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import GitSources
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ProjectDeploys
internal import Store

/// Converts a template to a Compose file, and deploys that like an uploaded one, within the limits of the caller
/// and of the template's source.
struct TemplateDeploy: Sendable {
    private static let variablesMax: Int = 500

    let backend: NodeBackend
    let builder: Builder
    let scratch: ScratchDirectories
    let request: APIRequest
    let body: TemplateDeployRequest

    func run() async throws -> JSONReply<AppView> {
        let app: ObjectKey = try request.key("app")
        let index: UInt64 = try await backend.readBarrier(.linearizable)
        let (found, version, limits): (TemplateInstance, UInt64?, AuthorLimits) = try await instance(of: app)
        return try await limits.deploy(app) {
            try await run(found, app, as: limits.caller, version: version, index: index)
        }
    }

    private func run(_ found: TemplateInstance, _ app: ObjectKey, as caller: Caller, version: UInt64?, index: UInt64)
        async throws -> JSONReply<AppView>
    {
        var instance: TemplateInstance = found
        do {
            let project: TemplateProject = try await convert(instance, for: app, as: caller)
            return try await deploy(project, instance, app, as: caller, version: version, index: index)
        } catch let problem as Problem where instance.template.port == nil && problem.fields?.first?.path == "port" {
            instance.template.port = 80
            var project: TemplateProject = try await convert(instance, for: app, as: caller)
            project.notes.append("neither the template nor its image names a port for the route, so it uses port 80")
            return try await deploy(project, instance, app, as: caller, version: version, index: index)
        }
    }

    /// - Parameter version: of the app; nil if it does not exist.
    private func deploy(
        _ project: TemplateProject, _ instance: TemplateInstance, _ app: ObjectKey, as caller: Caller,
        version: UInt64?, index: UInt64
    ) async throws -> JSONReply<AppView> {
        try await scratch.withDirectory { directory in
            var job: ProjectJob = ProjectJob(app: app, origin: .composeFile, directory: directory)
            job.variables = project.secrets.mapValues(\.text)
            job.label = "template \(instance.template.source)/\(instance.template.name)"
            try await Thread.value { [job] in
                Result { try Data(project.compose.utf8).write(to: URL(fileURLWithPath: job.upload)) }
            }.get()
            var deploy: ProjectDeploy = ProjectDeploy(
                job, as: caller, backend: backend, builder: builder, deadline: Clock.monotonic())
            // An app that appears meanwhile has not been checked for being from this template.
            let asked: Precondition = try request.condition()
            deploy.options = Deployer.Options(
                condition: asked == .none && version == nil ? .absent : asked, plan: request.query["plan"])
            do {
                guard request.dryRun == nil else {
                    return JSONReply(untyped: try .json(try await plan(deploy, notes: project.notes), index: index))
                }
                let outcome: ProjectDeploy.Outcome = try await deploy.apply()
                for note in (project.notes + outcome.notes).prefix(10) { RequestContext.current?.warn(note) }
                let written: Written<AppView> = outcome.written
                return try JSONReply.json(
                    written.value, written.operation == nil ? .ok : .accepted, index: written.index,
                    version: written.value.version
                ).location(written.operation.map { "/v1/operations/\($0)" })
            } catch let failure as ProjectDeploy.Failure {
                var problem: Problem = failure.problem
                problem.detail = "template `\(instance.template.name)`: \(problem.detail)"
                problem.advice = "check its variables with `hivemind template info \(instance.template.name)`"
                throw problem
            }
        }
    }

    private func instance(of app: ObjectKey) async throws -> (TemplateInstance, UInt64?, AuthorLimits) {
        if let name: String = request.query.keys.filter({ !["dry_run", "namespace", "plan"].contains($0) }).min() {
            throw Problem(.badRequest, "unknown parameter \(Validation.shown(name)): nothing was changed")
        }
        guard (body.variables ?? [:]).count <= Self.variablesMax else {
            throw Problem(.badRequest, "at most \(Self.variablesMax) variables can be set").at("variables")
        }
        guard (1...86_400).contains(body.startPeriodSeconds ?? 1) else {
            throw Problem(.badRequest, "the start period must be between 1 second and 24 hours").at(
                "start_period_seconds")
        }
        return try await backend.state.read { view in
            var instance: TemplateInstance = TemplateInstance(
                try view.template(body.template, of: body.source), app: app.name)
            // The app's settings contain its addresses, so they need the full names.
            let names: ShortNames = try ShortNames(view, namespace: app.namespace)
            (instance.domain, instance.variables) = (
                body.domain.map { names.completed(host: $0) }, body.variables ?? [:]
            )
            for (name, value) in instance.variables
            where name.hasPrefix("SERVICE_FQDN_") || name.hasPrefix("SERVICE_URL_") {
                instance.variables[name] = Secret(names.completed(host: value.text))
            }
            instance.startPeriodSeconds = body.startPeriodSeconds
            let services: [ServiceSpec] = try view.services(of: app).filter { !$0.removed }.map(\.spec)
            let isOwn: Bool = services.contains { $0.labels[TemplateInstance.label] == body.template }
            guard services.isEmpty || isOwn || body.replace == true else {
                throw Problem(
                    .conflict, "app `\(app)` exists, and does not come from template `\(body.template)`",
                    hint: "choose another name, or replace the app with --replace"
                ).at("name")
            }
            if isOwn { instance.deployed = services }
            let source: TemplateSource = try view.templateSources(instance.template.source)[0].value
            return (instance, try view.app(app)?.version, try source.authorLimits(on: request.caller))
        }
    }

    private func convert(_ instance: TemplateInstance, for app: ObjectKey, as caller: Caller) async throws
        -> TemplateProject
    {
        guard let repository: TemplateView.Repository = instance.template.repository else {
            return try await TemplateWorker.run(.convert(instance), for: request.caller.share)
        }
        return try await scratch.withDirectory { directory in
            var instance: TemplateInstance = instance
            let folder: String = "\(directory)/checkout"
            let commit: String = try await RepositoryDownload.checkOut(
                SourceSettings(git: repository.url), for: app, as: caller, backend: backend, in: directory, to: folder)
            instance.folder = folder
            var project: TemplateProject = try await TemplateWorker.run(
                .convert(instance), in: directory, for: app.namespace)
            project.notes.append("the Compose file comes from commit \(commit.prefix(12)) of \(repository.url)")
            return project
        }
    }

    /// A user can read what a template would do even while its registry is unreachable.
    private func plan(_ deploy: ProjectDeploy, notes: [String]) async throws -> AppPlanView {
        var plan: AppPlanView
        do { plan = try await deploy.plan() } catch  where error.hasCode(.registryUnreachable) {
            var lenient: ProjectDeploy = deploy
            lenient.isStrict = false
            plan = try await lenient.plan()
        }
        let own: [ComposeCheckView.Finding] = notes.map {
            ComposeCheckView.Finding(.changed, service: nil, key: "template", $0)
        }
        plan.findings = own + (plan.findings ?? [])
        return plan
    }
}
