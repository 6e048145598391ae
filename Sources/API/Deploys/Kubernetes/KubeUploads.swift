// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Kubernetes
internal import Model
internal import Projects

/// The deploy requests of an import. Each app gets its routes, ConfigMaps and Secrets in its own release, which a rollback restores.
struct KubeUploads: Sendable {
    private let plan: KubePlan
    let routing: KubeRouting
    private var checked: [ObjectKey: AppPlanView] = [:]
    /// Those of the leaving apps that hold a port or name which an app of the plan needs.
    private(set) var blocking: Set<String> = []

    /// The losses of the deploys, one sentence each.
    var losses: [String] {
        DeployLoss.sorted(plan.apps.flatMap { checked[Self.key(of: $0)]?.losses ?? [] }).filter(\.isGrave).map(
            \.message)
    }

    /// Plans every app, so that a refusal comes before anything is written.
    init(
        _ plan: KubePlan, _ release: KubeReleaseSteps?, isDryRun: Bool, client: (String?) -> Client,
        terminal: any Reporter,
        timeout: Duration
    ) async throws {
        self.plan = plan
        routing = try await KubeRouting(plan, leaving: release?.leavingSecrets ?? [], client: client)
        let leaving: [String] = release?.leaving ?? []
        for app in plan.apps {
            let client = client(app.namespace)
            var request = self.request(of: app, isPlan: true)
            try await uploads(of: app).describe(in: &request, client)
            do {
                do {
                    checked[Self.key(of: app)] = try await DeployPlan(app: app.name, request: request)
                        .check(client, timeout: timeout)
                } catch let error as CLIError where isDryRun && ImageProblem.codes.contains(error.code ?? "") {
                    // The real run may have a login or the image by then.
                    terminal.note("warning: \(error.message.printable)")
                    checked[Self.key(of: app)] = try await client.call(AppAPI.plan, app.name, body: request).value
                }
            } catch let error as CLIError where leaving.contains(where: { Self.isOwner($0, in: error) }) {
                blocking.formUnion(leaving.filter { Self.isOwner($0, in: error) })
            } catch let error as CLIError where error.code == Problem.Code.portConflict.rawValue {
                // Another app of this import may give the port up first.
                guard plan.apps.contains(where: { Self.isOwner($0.name, in: error) }) else { throw error }
            }
        }
    }

    /// Whether a conflict names this app as the one that has the port or the volume.
    static func isOwner(_ app: String, in error: CLIError) -> Bool {
        error.exit == .conflict && error.owner?.kind == "app" && error.owner?.name == app
    }

    /// Whether a file is written before the apps: no app brings it, or it is missing and a job may need it first.
    func comesFirst(_ file: ProjectPlan.GivenFile, in namespace: String?, _ client: Client) async throws -> Bool {
        let isBrought = plan.apps.contains { app in
            app.namespace == namespace && checked[Self.key(of: app)]?.acceptsFiles == true && Self.uses(app, file)
        }
        guard isBrought else { return true }
        return plan.jobs.isEmpty ? false : try await !file.isThere(client)
    }

    /// The deploy request of an app, with its files.
    func request(for app: KubePlan.App, _ client: Client) async throws -> PutAppRequest {
        var request = self.request(of: app, isPlan: false)
        guard checked[Self.key(of: app)]?.acceptsFiles == true else { return request }
        try await uploads(of: app).send(with: &request, to: app.name, client)
        request.skipApps = plan.apps.filter { $0.namespace == app.namespace }.map(\.name)
        return request
    }

    private func uploads(of app: KubePlan.App) -> FileUploads {
        FileUploads(files: plan.files.filter { $0.namespace == app.namespace && Self.uses(app, $0.file) }.map(\.file))
    }

    private static func uses(_ app: KubePlan.App, _ file: ProjectPlan.GivenFile) -> Bool {
        app.services.contains { $0.fileKeys.contains(FileKey(file.kind, file.name)) }
    }

    private func request(of app: KubePlan.App, isPlan: Bool) -> PutAppRequest {
        var services = app.services
        for index in services.indices {
            services[index].labels[OriginLabel.kubernetes] = "kube"
            services[index].routes = routing.routes(of: app, isPlan: isPlan)
        }
        return PutAppRequest(services: services)
    }

    private static func key(of app: KubePlan.App) -> ObjectKey {
        ObjectKey(namespace: app.namespace ?? "", name: app.name)
    }
}
