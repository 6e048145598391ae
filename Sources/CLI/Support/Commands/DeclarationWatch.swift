// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import Console
internal import FeatureAPI
package import Model

/// Waits until the leader has created, updated or removed the objects that an app declares.
package enum DeclarationWatch {
    /// Longer than the check of a backup target.
    private static let limit: Duration = .seconds(90)

    /// - Parameter isStrict: a failed declaration is an error instead of a warning.
    package static func wait(for app: ObjectKey, isStrict: Bool, _ client: Client, _ output: Output) async throws {
        let own: [DeclarationView] = try await settled(app, client, output.terminal)
        for view in own where view.state != .failed {
            if let reason = view.reason {
                output.note("warning: \(reason.message.printable)\nhint: \((reason.hint ?? "").printable)")
            }
            guard isStrict, view.reason == nil else { continue }
            let state: String = view.state == .waiting ? "starts when a task uses the volume" : "is active"
            output.note("\(view.id) \(state)".printable)
        }
        let failures: [Reason] = own.filter { $0.state == .failed }.compactMap(\.reason)
        for reason in failures.dropFirst(isStrict ? 1 : 0) { output.note("warning: \(reason.message.printable)") }
        guard isStrict, let first = failures.first else { return }
        throw CLIError(
            .deployFailed, "app `\(app.name)` is deployed, but a declaration failed: \(first.message)",
            hint: (first.hint.map { "\($0); " } ?? "") + "the cluster retries every minute")
    }

    private static func settled(_ app: ObjectKey, _ client: Client, _ terminal: Terminal) async throws
        -> [DeclarationView]
    {
        let end: Duration = terminal.elapsed() + limit
        while true {
            let all: [DeclarationView] = try await client.call(AutomationAPI.list).value.items.filter {
                $0.namespace == app.namespace
            }
            guard let open = all.first(where: { $0.state == .removing || $0.app == app.name && $0.state == .pending })
            else {
                return all.filter { $0.app == app.name }
            }
            try await terminal.pause(
                .milliseconds(150), until: end, timeout: "timed out waiting for \(open.id); the cluster continues",
                hint: "run `hivemind why app \(app.name)` later to see failures")
        }
    }
}
