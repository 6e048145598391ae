// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import Console
internal import Model

/// Follows apps that get a new version of a secret or config, one task after the other.
package struct NewVersionWatch: Sendable {
    package let client: Client
    package let output: Output
    package let timeout: WaitTimeout
    /// On `terminal.elapsed`.
    package let started: Duration
    /// `secret` or `config`.
    package let kind: String

    package init(client: Client, output: Output, timeout: WaitTimeout, started: Duration, kind: String) {
        self.client = client
        self.output = output
        self.timeout = timeout
        self.started = started
        self.kind = kind
    }

    /// - Parameters:
    ///   - version: index of the write.
    ///   - first: the operation that the write answered; it may have begun others.
    package func apps(with version: UInt64, in namespace: String, _ first: String) async throws -> [String] {
        let prefix = "deploy-\(version)-"
        let list = try await client.call(AppAPI.list)
        var names: Set<String> = []
        for app in list.value.items where app.namespace == namespace && app.rollout?.id == prefix + app.name {
            names.insert(app.name)
        }
        // Another node may have answered, which does not know it yet.
        if first.hasPrefix(prefix) { names.insert(String(first.dropFirst(prefix.count))) }
        return names.sorted()
    }

    /// - Throws: `CLIError` with `.rolledBack` when the app runs with the version before again.
    package func follow(_ app: String, _ version: UInt64) async throws {
        let terminal = output.terminal
        let watch = RolloutWatch(
            client: client, app: app, terminal: terminal, timeout: timeout, started: started)
        let ended: RolloutView?
        do {
            ended = try await terminal.untilInterrupted { try await watch.operation("deploy-\(version)-\(app)") }
        } catch  where error.hasExit(.notFound) {
            return output.note("`\(app)` is stopped: it will start with the new version")
        }
        guard let ended else {
            throw CLIError(
                .interrupted, "stopped waiting; the update of `\(app)` to the new version continues",
                hint: "run `hivemind app info \(app)\(output.context)` to see its progress")
        }
        try await RolloutOutcome(client: client, output: output, app: app, verb: "\(kind) update").verdict.check(ended)
    }
}
