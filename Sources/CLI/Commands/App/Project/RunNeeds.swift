// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Compose
internal import Console
internal import Model
internal import Projects

/// What one service of a project needs of the others before a command is run beside it.
struct RunNeeds: Sendable {
    private struct Need: Sendable {
        /// In the file.
        var given: String
        /// Here.
        var name: String
    }

    private let app: String
    /// Also what these depend on, in the order of the file.
    private let needs: [Need]
    /// Names of those that the service itself waits for until they are well.
    private let healthy: Set<String>

    private static let pause = Duration.milliseconds(200)
    private static let limit = Duration.seconds(300)

    /// - Parameter service: as it is called here.
    init(service: String, project: Project, plan: ProjectPlan) {
        app = plan.app
        func dependencies(_ name: String) -> [ServiceDependency] {
            plan.services.first { $0.name == name }?.dependsOn ?? []
        }
        var all: Set<String> = []
        var open = [service]
        while let name = open.popLast() {
            open += dependencies(name).map(\.service).filter { $0 != service && all.insert($0).inserted }
        }
        needs = zip(project.services, plan.services).filter { all.contains($0.1.name) }.map {
            Need(given: $0.0.name, name: $0.1.name)
        }
        healthy = Set(dependencies(service).filter { $0.condition == .healthy }.map(\.service))
    }

    /// As they are called in the file: those that the app does not have, or that people have stopped.
    func missing(in current: CurrentApp?) -> [String] {
        let there = Set((current?.services ?? []).map(\.name)).subtracting(current?.stopped ?? [])
        return needs.filter { !there.contains($0.name) }.map(\.given)
    }

    /// Waits for them, as somebody may just have started them.
    /// - Throws: `timeout` after five minutes.
    func awaitHealth(_ client: Client, _ terminal: Terminal) async throws {
        guard !healthy.isEmpty else { return }
        let begun = terminal.elapsed()
        var isTold = false
        while true {
            let view = try await client.call(AppAPI.get, app)
            let open = view.value.services.filter {
                healthy.contains($0.name) && $0.replicas.desired > 0 && $0.replicas.ready == 0
            }
            guard let first = open.first else { return }
            guard terminal.elapsed() - begun < Self.limit else {
                throw CLIError(
                    .timeout, "`\(app)/\(first.name)` is not healthy: \(first.reason?.message ?? "reason unknown")",
                    hint: "run `hivemind why app \(app)\(client.namespaceFlag)` to see why, or add --no-deps")
            }
            if !isTold { terminal.note("waiting for \(open.map(\.name).joined(separator: ", ")) to be healthy") }
            isTold = true
            try await terminal.sleep(Self.pause)
        }
    }
}
