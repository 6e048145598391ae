// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Compose
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Model
internal import Projects

/// Reads what the translation of a project needs to know of the cluster, and completes its request for the API.
struct ProjectDeploy: Sendable {
    let project: Project
    let release: ProjectRelease
    let current: CurrentApp?
    /// Without files, which `FileUploads` adds.
    let base: PutAppRequest
    /// Set if `base` was merged here with this version of the app.
    let mergedVersion: UInt64?
    /// A lone Dockerfile cannot state routes, so it keeps those that an earlier `up` has added.
    let keepsRoutes: Bool

    var plan: ProjectPlan { release.plan }

    init(
        _ project: Project, _ client: Client, isSocket: Bool, chosen: ChosenServices = ChosenServices(),
        pull: PullPolicy? = nil, recreates: Bool = false, renewsAnonymousVolumes: Bool = false
    ) async throws {
        self.project = project
        let current = try await CurrentApp.find(ObjectName.make(project.name), client)
        var ground = try await ProjectPlan.Ground.find(for: project, client, isSocket: isSocket, present: current)
        ground.renewsAnonymousVolumes = renewsAnonymousVolumes
        for name in ProjectRelease.comparedConfigs(of: project, on: ground) {
            do {
                let stored: String = try await client.call(ConfigAPI.get, name).value.data
                ground.configs[name] = ProjectRelease.digest(Array(stored.utf8))
            } catch let error as CLIError where error.exit == .notFound {
                continue
            }
        }
        let release = try ProjectRelease(project, on: ground, chosen: chosen, pull: pull, recreates: recreates)
        var base: PutAppRequest = release.request
        base.files = nil
        keepsRoutes = project.isLoneDockerfile && release.plan.routes.isEmpty
        for index in base.services.indices where keepsRoutes { base.services[index].routes = nil }
        mergedVersion = try await base.mergeForOlderCluster(over: current, of: release.plan.app, client)
        (self.release, self.base, self.current) = (release, base, current)
    }

    /// Services that are stopped and are to stay so: a release starts all of an app.
    var resting: [String] { release.kept.intersection(current?.stopped ?? []).sorted() }

    /// The request for a plan, which also describes the images that are built before the deploy.
    /// - Parameter builds: nil for the images that are missing.
    func request(_ client: Client, builds: [ImageBuild]? = nil) async throws -> PutAppRequest {
        var request: PutAppRequest = base
        let open = if let builds { builds } else { try await plan.openBuilds(client, all: false) }
        plan.describe(open, in: &request)
        try await FileUploads(files: plan.files).describe(in: &request, client)
        return request
    }

    /// The daemon's losses and changes, or an estimate if it has given none.
    func outcome(of planned: AppPlanView?) throws -> (losses: [DeployLoss], changes: [SpecChange]) {
        let estimate = try DeployEstimate(base, of: plan.app, over: current, plan: planned)
        guard let planned else { return (estimate.losses, estimate.changes) }
        // The daemon hides the values of environment variables, which `up --dry-run -o json` shows.
        let changes: [SpecChange] = (planned.changes ?? planned.services.flatMap(\.changes)).map { change in
            guard change.isOfEnvironment else { return change }
            return estimate.changes.first { ($0.service, $0.field) == (change.service, change.field) } ?? change
        }
        return (planned.losses ?? estimate.losses, changes)
    }
}
