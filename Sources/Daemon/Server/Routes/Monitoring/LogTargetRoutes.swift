// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model
internal import Store
package import Telemetry

/// Where lines of containers are sent.
package enum LogTargetRoutes {
    package static func routes(_ backend: NodeBackend, targets: LogTargets) -> [Route] {
        [
            .list(LogTargetAPI.list) { _ in try await targets.logTargets() },
            .put(LogTargetAPI.put, dryRun: .unsupported) { request in
                try Problem.at("name", Validation.name(request.name, kind: "log target"))
                return try await targets.putLogTarget(request.name, request.json(for: LogTargetAPI.put))
            },
            .list(LogTargetAPI.test, reads: nil) { try await targets.testLogTarget($0.name) },
            .delete(LogTargetAPI.delete) {
                try await backend.write(.removeLogTarget(LogTargetChange(name: $0.name))).index
            },
        ]
    }
}
