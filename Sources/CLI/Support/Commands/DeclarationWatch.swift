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

    /// Prints the problems of the declarations as warnings.
    package static func wait(for app: ObjectKey, _ client: Client, _ output: Output) async throws {
        for reason in try await settled(app, client, output.terminal).compactMap(\.reason) {
            output.note("warning: \(reason.message.printable)")
            if let hint: String = reason.hint { output.note("hint: \(hint.printable)") }
        }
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
                hint: "run `hivemind why app \(app.name)\(client.namespaceFlag)` later to see failures")
        }
    }
}
