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
    /// Empty if the services keep their images.
    let builds: [ImageBuild]

    var plan: ProjectPlan { release.plan }

    init(
        _ recorded: RecordedProject, _ client: Client, isSocket: Bool, chosen: ChosenServices = ChosenServices(),
        pull: PullPolicy? = nil, recreates: Bool = false, renewsAnonymousVolumes: Bool = false,
        keepsImages: Bool = false, imagesFrom: String? = nil
    ) async throws {
        project = recorded.project
        let current = try await CurrentApp.find(ObjectName.make(project.name), client)
        var ground = try await ProjectPlan.Ground.find(for: project, client, isSocket: isSocket, present: current)
        ground.renewsAnonymousVolumes = renewsAnonymousVolumes
        ground.skipsBuilds = keepsImages || imagesFrom != nil
        for name in ProjectRelease.comparedConfigs(of: project, on: ground) {
            do {
                let stored: String = try await client.call(ConfigAPI.get, name).value.data
                ground.configs[name] = ProjectRelease.digest(Array(stored.utf8))
            } catch  where error.hasExit(.notFound) {
                continue
            }
        }
        var release = try ProjectRelease(project, on: ground, chosen: chosen, pull: pull, recreates: recreates)
        if keepsImages { release.keepRunning(Set(release.plan.builds.flatMap(\.names)), on: ground) }
        if let imagesFrom { release.takeImages(from: imagesFrom) }
        builds = ground.skipsBuilds ? [] : release.plan.builds
        var base: PutAppRequest = release.request
        (base.files, base.project) = (nil, recorded.kept)
        (self.release, self.base, self.current) = (release, base, current)
    }

    /// Services that are stopped and are to stay so: a release starts all of an app.
    var resting: [String] { release.kept.intersection(current?.stopped ?? []).sorted() }

    /// The request for a plan, which also describes the images that are built before the deploy.
    func request(_ client: Client) async throws -> PutAppRequest {
        var request: PutAppRequest = base
        request.given = Dictionary(builds.flatMap(\.names).map { ("image/\($0)", "built") }) { $1 }
        try await FileUploads(files: plan.files).describe(in: &request, client)
        return request
    }
}
