// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model
internal import Projects

/// A temporary app that runs `CopyTools` and mounts the data of another app.
struct HelperApp: Sendable {
    let name: String
    private let client: Client

    init(for app: String, _ client: Client) { (name, self.client) = (ObjectName.make("hivemind-copy-\(app)"), client) }

    /// Runs `work` with the helper's task, and then removes the helper.
    /// - Parameter data: a service with the mounts, files and placement.
    func run(with data: ServiceSpec, _ work: (TaskID) async throws -> Void) async throws {
        try await remove()
        do { try await work(try await start(data)) } catch {
            // The task does not inherit a cancellation by Ctrl-C.
            try? await Task { try await remove() }.value
            throw error
        }
        try await remove()
    }

    func remove() async throws { try await client.deleteApp(name) }

    private func start(_ data: ServiceSpec) async throws -> TaskID {
        var spec: ServiceSpec = data
        (spec.name, spec.image, spec.command, spec.stopSignal) = (
            "copy", CopyTools.image, ["sleep", "infinity"], "SIGKILL"
        )
        var request = PutAppRequest(services: [spec])
        request.pull = [spec.name: .never]
        _ = try await client.call(AppAPI.put, name, body: request, timeout: .seconds(300))
        let end: Duration = Terminal.current.elapsed() + .seconds(120)
        while true {
            let tasks = try await client.call(TaskAPI.list, query: [("app", name)]).value
            if let task = tasks.items.first(where: { $0.state == "running" }) { return task.id }
            let reason: Reason? = tasks.unplaced?.first?.reason ?? tasks.items.first?.reason
            try await Terminal.current.pause(
                .milliseconds(50), until: end,
                timeout:
                    "the container that copies the data does not start: \(reason?.message ?? "no reason is known")",
                hint: reason?.hint ?? "run `hivemind doctor`")
        }
    }
}

extension Client {
    /// Returns when no task of the app is left. Its volumes stay.
    func deleteApp(_ app: String) async throws {
        do { _ = try await send(AppAPI.delete, app) } catch  where error.hasExit(.notFound) {
            return
        }
        var quiet: Terminal = Terminal.current
        quiet.writeError = { _ in }
        let limit: WaitTimeout = .byDefault(.seconds(300))
        try await RolloutWatch(client: self, app: app, terminal: quiet, timeout: limit, started: quiet.elapsed()).gone()
    }
}
