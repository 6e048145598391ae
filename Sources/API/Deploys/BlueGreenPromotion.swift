// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import Model

/// Turns a canary into a blue-green rollout. A deploy during a canary becomes a canary too, so the waiting version is
/// rolled back and then deployed again.
package struct BlueGreenPromotion: Codable, Sendable {
    private let app: String
    /// The app's version when the client read its services.
    private let version: UInt64
    private let request: PutAppRequest
    /// Deploys the canary again if the promotion fails.
    private let undo: PutAppRequest?

    package init(_ app: AppView, request: PutAppRequest) {
        self.app = app.name
        version = app.version
        self.request = request
        undo = app.rollout?.canary.map { PutAppRequest(services: CurrentApp.specs(of: app), canary: $0) }
    }

    func run(_ host: ManifestHost, wait: WaitSettings) async throws {
        let client: Client = host.client(nil)
        let terminal: any Reporter = host.output.terminal
        guard try await DeployPlan(app: app, request: request).ask(client).value.version == version else {
            throw CLIError(.conflict, "`\(app)` has changed meanwhile: nothing was promoted", hint: "try again")
        }
        host.output.note("\(app): removing the canary before all new replicas start")
        let aborted: Answer<AppView> = try await client.call(AppAPI.rollout, app, body: RolloutRequest(.abort))
        // A deploy that comes during the wait must not be overwritten.
        let condition: [String: String] = ["If-Match": "\"\(aborted.value.version)\""]
        var watch: RolloutWatch = RolloutWatch(
            client: client, app: app, terminal: terminal, timeout: wait.timeout, started: terminal.elapsed())
        // The progress would report a rollback, which looks like a failure.
        watch.showsProgress = false
        do {
            if let operation: String = aborted.operation,
                try await terminal.untilInterrupted({ [watch] in try await watch.operation(operation) }) == nil
            {
                throw CLIError(.interrupted, "the promotion of `\(app)` was interrupted")
            }
            _ = try await client.call(AppAPI.put, app, body: request, headers: condition)
        } catch var error as CLIError {
            // Usually the cluster has no capacity for both versions.
            if let undo, (try? await client.call(AppAPI.put, app, body: undo, headers: condition)) != nil {
                error.hint = "the new version is a canary again; promote it with --strategy rolling, or try again later"
            } else {
                error.hint = "the canary is removed; run `hivemind model apply` to deploy the new version again"
            }
            throw error
        }
    }
}
