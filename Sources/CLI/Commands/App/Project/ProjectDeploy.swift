// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import Model
internal import NetworkCommands
internal import Projects

/// What `hivemind up` sends for a project to the cluster as it is now.
struct ProjectDeploy: Sendable {
    let project: Project
    let plan: ProjectPlan
    /// With those that stay as they are.
    let services: [ServiceSpec]
    /// Names of services that are there and not what this is about: of other profiles, or not chosen.
    let kept: Set<String>
    let current: CurrentApp?
    /// By service: when its registry is asked.
    let policies: [String: PullPolicy]

    init(
        _ project: Project, _ client: Client, isSocket: Bool, chosen: ChosenServices = ChosenServices(),
        pull: PullPolicy? = nil, recreates: Bool = false, renewsAnonymousVolumes: Bool = false
    ) async throws {
        self.project = project
        let current = try await CurrentApp.find(ObjectName.make(project.name), client)
        var ground = try await ProjectPlan.Ground.find(for: project, client, isSocket: isSocket, present: current)
        ground.renewsAnonymousVolumes = renewsAnonymousVolumes
        var plan = try chosen.plan(ProjectPlan(project, on: ground), of: project)
        if let current, !recreates { try await plan.keepUnchangedOldForms(of: current, project: project.name, client) }
        self.plan = plan
        policies = plan.pull.mapValues { pull ?? $0 }
        var services = plan.services
        for index in services.indices { services[index].labels[OriginLabel.compose] = project.name }
        // What another profile has brought up goes on, as with Docker.
        let others = Set(project.leftOut.map { ObjectName.make($0) })
        let mine = Set(services.map(\.name))
        let rest = (current?.services ?? []).filter { service in
            !mine.contains(service.name) && (!chosen.names.isEmpty || others.contains(service.name))
        }
        services += rest
        if !chosen.names.isEmpty {
            // The others are written back as they are.
            try current?.checkThatAllIsKnown()
            // What was left out and never ran is waited for by nobody.
            let there = Set(services.map(\.name))
            for index in services.indices {
                let needed = services[index].dependsOn?.filter { there.contains($0.service) } ?? []
                services[index].dependsOn = needed.isEmpty ? nil : needed
            }
        }
        kept = Set(rest.map(\.name))
        self.services = services
        self.current = current
    }

    /// Services that are stopped and are to stay so: a release starts all of an app.
    var resting: [String] { kept.intersection(current?.stopped ?? []).sorted() }

    /// For a plan: also what is made before the deploy, and after it.
    /// - Parameter builds: the images that are built first; nil for those that are missing.
    func request(_ client: Client, builds: [ImageBuild]? = nil) async throws -> PutAppRequest {
        var given = try DeployedRoutes(plan).given()
        let open = if let builds { builds } else { try await plan.openBuilds(client, all: false) }
        for image in open { given["image/\(image.image)"] = "built" }
        var request = PutAppRequest(services: services, given: given)
        request.pull = policies
        request.volumes = plan.volumeClaims
        try await FileUploads(files: plan.files).describe(in: &request, client)
        return request
    }

    /// Finds every refusal of the deploy before anything is built or written. A dry run and the real one share it.
    /// - Parameter id: of an earlier plan that must still hold.
    /// - Returns: nil if the daemon is too old to make plans.
    func check(
        _ request: PutAppRequest, holding id: String?, _ client: Client, login: LoginHandover?, timeout: Duration
    ) async throws -> AppPlanView? {
        try await plan.checkVolumes(client)
        let routes = DeployedRoutes(plan)
        try await routes.check(client)
        try await routes.checkPorts(client, of: services) { request }
        return try await DeployPlan(app: plan.app, request: request)
            .check(client, holding: id, login: login, timeout: timeout)
    }
}
