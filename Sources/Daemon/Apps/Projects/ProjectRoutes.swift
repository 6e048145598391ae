// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
package import Backend
package import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store
internal import Synchronization

/// Deploys of uploaded projects.
package enum ProjectRoutes {
    /// The builds end before the request's own deadline, so that the error names them.
    private static let buildMilliseconds: Int64 = 25 * 60_000
    private static let logLinesMax: Int = 20
    /// The operations of this node's latest uploads, each with the time at which its deploy began.
    private static let recent: Mutex<[(operation: String, began: Int64)]> = Mutex([])

    /// Lets other nodes ask this one for a build log, and to decrypt a kept project.
    package static func register(_ backend: NodeBackend) {
        ProjectSeal(backend).register()
        backend.calls.register(BuildLogCall.self) { call, _ in
            switch call {
            case .buildLog(let app, let id, let after):
                BuildLogCall.Answer(log: BuildLog.latest(of: app, on: backend)?.view(after: after, of: id))
            }
        }
    }

    /// Also deletes the uploads that a crash has left.
    package static func routes(_ backend: NodeBackend, builder: Builder?) -> [Route] {
        let root: String? = builder.map { ScratchDirectories.forRequests(in: $0.configuration.dataDirectory).root }
        if let root, case let left = ScratchDirectories.names(in: root), !left.isEmpty {
            Task { for name in left { await ScratchDirectories.remove("\(root)/\(name)") } }
        }
        // The server does not cancel a handler whose client has gone, so the builds and the deploy finish without it.
        var route: Route = Route(ProjectAPI.put, isImageWork: true, takesCondition: true, dryRun: .handled) { request in
            var info = stat()
            guard let upload: String = request.archive, stat(upload, &info) == 0, info.st_size > 0 else {
                throw Problem(.badRequest, "the request has no body", hint: "send a Compose file or a tar archive")
            }
            var job: ProjectJob = try ProjectUpload.job(of: request, bytes: Int(info.st_size))
            request.audit(action: "put")
            guard let builder, let root else { throw Problem(.runtimeUnavailable, "this node cannot deploy projects") }
            return try await ScratchDirectories(root: root).withDirectory { directory in
                job.directory = directory
                try await Thread.value { [job] in Result { try place(upload, at: job.upload) } }.get()
                do { return try await deploy(job, request, backend, builder) } catch let failure
                    as ProjectDeploy.Failure
                {
                    throw problem(of: failure)
                }
            }
        }
        route.archiveBytesMax = Int64(ProjectJob.bytesMax)
        return [
            route,
            Route(ProjectAPI.get, reads: .linearizable) { request in
                let app: ObjectKey = try request.key("app")
                var view: ProjectView = try await KeptProjects(backend: backend).read(app).view
                backend.record(
                    Act(by: request.caller, what: "read-project", kind: .app, namespace: app.namespace, name: app.name))
                for index in view.project.variables.indices where view.project.hidesVariables == true {
                    view.project.variables[index].value = nil
                }
                return try .json(view)
            },
            Route(ProjectAPI.edit, isImageWork: true, dryRun: .handled) { request in
                let (job, limits): (ProjectJob, AuthorLimits) = try await Self.job(ofEdit: request, backend)
                guard let builder, let root else {
                    throw Problem(.runtimeUnavailable, "this node cannot deploy projects")
                }
                return try await ScratchDirectories(root: root).withDirectory { directory in
                    var job: ProjectJob = job
                    job.directory = directory
                    do {
                        return try await limits.deploy(job.app) { [job] in
                            try await deploy(job, request, backend, builder, within: limits)
                        }
                    } catch let failure as ProjectDeploy.Failure {
                        throw failure.problem
                    }
                }
            },
            Route(ProjectAPI.buildLog, reads: .local) { request in
                guard let after: Int = Int(request.query["after"] ?? "0") else {
                    throw Problem(.badRequest, "parameter `after` must be a number")
                }
                let app: ObjectKey = try request.key("app")
                return try .json(try await BuildLog.find(app, id: request.query["id"], after: after, backend))
            },
        ]
    }

    private static func job(ofEdit request: APIRequest, _ backend: NodeBackend) async throws -> (
        ProjectJob, AuthorLimits
    ) {
        try ProjectUpload.checkQuery(of: request, for: ProjectAPI.edit.description)
        let (app, edit): (ObjectKey, ProjectEdit) = (try request.key("app"), try request.json(for: ProjectAPI.edit))
        request.audit(action: "put")
        try await backend.readBarrier(.linearizable)
        let (kept, stored): (ProjectView, CallerLimits?) = try await KeptProjects(backend: backend).read(app)
        guard kept.version == edit.version else {
            throw Problem(
                .preconditionFailed, "app `\(app)` was deployed or rolled back after you opened its files",
                hint: "load the files again, and repeat your changes")
        }
        try await permit(request.caller, toApply: edit, to: kept.project, of: app, backend)
        var job: ProjectJob = ProjectJob(app: app, origin: .edit, directory: "")
        (job.kept, job.edit, job.label) = (kept.project, try edit.applied(to: kept.project), "editor")
        job.domains = job.edit?.domains ?? []
        for variable in edit.variables ?? [] {
            job.variables[variable.name] = variable.value?.text
            if variable.value == nil { job.clearedVariables.insert(variable.name) }
        }
        try Problem.at("domains", ProjectDomain.all(job.domains))
        let limits: AuthorLimits = try AuthorLimits(
            stored, on: request.caller, subject: "the Compose files of app `\(app)`",
            hint: "to use your own permissions, review the files, copy them into a folder and run `hivemind up`")
        return (job, limits)
    }

    /// An edit can copy a git source's variables into a spec or an error, so it needs the permissions of the owner.
    private static func permit(
        _ caller: Caller, toApply edit: ProjectEdit, to kept: KeptProject, of app: ObjectKey, _ backend: NodeBackend
    ) async throws {
        let replaced: Set<String> = Set((edit.variables ?? []).map(\.name))
        let hidden: [String] = kept.variables.map(\.name).filter {
            !replaced.contains($0) && !$0.hasPrefix("HIVEMIND_GIT_")
        }
        guard caller.isRestricted, kept.hidesVariables == true, !hidden.isEmpty else { return }
        let owner: StoredGrant? = try await backend.state.read { [grants = backend.grants] view in
            let sources: [WorkItem] = try grants.work(in: view, namespace: app.namespace, kind: "source")
            return sources.first { $0.work.key == app }?.work.grant
        }
        if let owner, let own = try await backend.currentGrant(), !owner.exceeds(own) { return }
        throw Problem(
            .forbidden, "\(caller) may not use the variables that app `\(app)` got from a git source",
            hint: "enter new values for all variables, or ask an operator whose token has no limits")
    }

    private static func deploy(
        _ job: ProjectJob, _ request: APIRequest, _ backend: NodeBackend, _ builder: Builder,
        within limits: AuthorLimits? = nil
    ) async throws -> JSONReply<AppView> {
        let caller: Caller = limits?.caller ?? request.caller
        var job: ProjectJob = job
        let began: Int64 = Clock.monotonic()
        let index: UInt64 = try await backend.readBarrier(.linearizable)
        let newest: Int? = try await backend.state.read { [app = job.app] in
            try $0.app(app)?.deleting == false ? $0.releases(of: app).first?.number : nil
        }
        job.comparesFiles = request.dryRun != nil || request.query["plan"] != nil
        var deploy: ProjectDeploy = ProjectDeploy(
            job, as: caller, backend: backend, builder: builder, deadline: Clock.monotonic() + buildMilliseconds)
        deploy.options = Deployer.Options(condition: try request.condition(), plan: request.query["plan"])
        deploy.permitBuilds = { try request.permit(.write, .image) }
        deploy.afterBuilds = { [app = job.app] in
            try await rejectIfOvertaken(app, after: newest ?? 0, began: began, backend)
        }
        if try request.flag("inputs") {
            var review: ProjectReview = try await deploy.review()
            if let limits, let denial: Problem = review.problem { review.problem = limits.explained(denial) }
            return JSONReply(untyped: try .json(review, index: index))
        }
        guard request.dryRun == nil else { return JSONReply(untyped: try .json(try await deploy.plan(), index: index)) }
        let outcome: ProjectDeploy.Outcome = try await deploy.apply()
        for note in outcome.notes.prefix(10) { RequestContext.current?.warn(note) }
        let written: Written<AppView> = outcome.written
        if let operation: String = written.operation { recent.withLock { $0 = $0.suffix(255) + [(operation, began)] } }
        return try JSONReply.json(
            written.value, written.operation == nil ? .ok : .accepted, index: written.index,
            version: written.value.version
        ).location(written.operation.map { "/v1/operations/\($0)" })
    }

    /// A long build must not undo a later deploy or deletion, such as the revert of the same commit.
    private static func rejectIfOvertaken(_ app: ObjectKey, after release: Int, began: Int64, _ backend: NodeBackend)
        async throws
    {
        _ = try await backend.readBarrier(.linearizable)
        let earlier: Set<String> = recent.withLock { Set($0.filter { $0.began < began }.map(\.operation)) }
        let event: String? = try await backend.state.read { view in
            let releases = try view.app(app)?.deleting == false ? view.releases(of: app) : []
            if releases.first?.number ?? 0 < release { return "was deleted" }
            return releases.first { $0.number > release && !earlier.contains($0.rollout?.id ?? "") }
                .map { "got release \($0.number)" }
        }
        guard let event else { return }
        throw Problem(
            .conflict, "app `\(app)` \(event) while this project was being built: nothing was deployed",
            hint: "to deploy it anyway, send the project again; the build cache has its images")
    }

    /// The sender keeps its own name for the file, and deletes it.
    private static func place(_ upload: String, at path: String) throws {
        if link(upload, path) != 0 { try FileManager.default.copyItem(atPath: upload, toPath: path) }
    }

    /// The reply is the only place where the client can see why its build failed.
    private static func problem(of failure: ProjectDeploy.Failure) -> Problem {
        var problem: Problem = failure.problem
        let lines: [String] = lastLines(logLinesMax, of: failure.buildLog ?? [], hiding: [])
        if !lines.isEmpty { problem.detail += "; the last lines of the build:\n" + lines.joined(separator: "\n") }
        return problem
    }
}
