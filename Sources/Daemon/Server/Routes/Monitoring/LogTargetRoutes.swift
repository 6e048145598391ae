// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Where lines of containers are sent.
package enum LogTargetRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(LogTargetAPI.list, reads: .local) { _ in
                let list = try await backend.logTargets()
                return try .json(list, index: list.index)
            },
            Route(LogTargetAPI.put) { request in
                try Problem.at("name", Validation.name(request.name, kind: "log target"))
                let written = try await backend.putLogTarget(
                    request.name, try request.json(for: LogTargetAPI.put))
                return try .json(written.value, written.created ? .created : .ok, index: written.index)
            },
            Route(LogTargetAPI.test) { request in
                let list = try await backend.testLogTarget(request.name)
                return try .json(list, index: list.index)
            },
            Route(LogTargetAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.removeLogTarget(request.name))
            },
        ]
    }
}
