// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model

package enum GrantRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            .list(GrantAPI.list) { try await GrantReports(backend).grantViews(namespace: $0.namespaceFilter()) },
            Route(GrantAPI.take, dryRun: .supported) { request in
                let wanted = try request.json(for: GrantAPI.take)
                request.audit(action: "take-over")
                request.audit(name: "\(wanted.kind)/\(wanted.name)")
                let namespace = try request.namespace()
                let list = try await GrantReports(backend).takeOver(wanted, in: namespace, by: request.caller)
                return try .json(list, index: list.index)
            },
        ]
    }
}
