// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Compose files of clients that cannot read them, as the web page.
package enum ComposeRoutes {
    /// Of the file, and of its variables.
    private static let bytesMax = 1 << 20

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ComposeAPI.check, reads: .local) { request in
                let namespace = try request.namespace()
                let file = try request.json(for: ComposeAPI.check)
                if let name = file.name { try Validation.name(name, kind: "app") }
                for (what, text) in [("text", file.text), ("variables", file.variables ?? "")]
                where text.utf8.count > bytesMax {
                    throw Problem(
                        .payloadTooLarge, "\(what) has \(text.utf8.count) bytes, more than \(bytesMax)",
                        hint: "deploy it from a machine that has the file: hivemind up")
                }
                let volumes = try await backend.state.read { try $0.volumes(namespace: namespace).map(\.key.name) }
                let view = try await FileChecks.check(file, volumes: Set(volumes), for: request.caller.share)
                return .encoded(view, index: nil)
            }
        ]
    }
}
