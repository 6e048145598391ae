// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ClusterAdmin
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
package import Telemetry

/// SQL, disks, version and what supervisors and scrapers ask for.
package enum SystemRoutes {
    package static func routes(_ backend: NodeBackend, gauges: NodeGauges, version: VersionView) -> [Route] {
        let hubStates: SharedAnswers<Int, HubState> = SharedAnswers(countMax: 1)
        let disks = DiskUsage(backend)
        return [
            Route(SystemAPI.query, reads: .local) { request in
                let index = backend.appliedIndex
                let sql = try request.json(for: SystemAPI.query).sql
                let answer = try await backend.callerInput.query(
                    sql, withSecrets: request.caller.role == .admin, hidesValues: !request.caller.readsValues,
                    of: backend.state, for: request.caller.share)
                return .encoded(answer, index: index)
            },
            .list(SystemAPI.diskUsage, isImageWork: true, reads: nil) { _ in try await disks.diskUse() },
            .list(SystemAPI.prunable, isImageWork: true, reads: nil) { request in
                try await disks.leftovers(
                    withVolumes: request.flag("volumes"), withCaches: request.flag("build_cache"),
                    all: request.flag("all"))
            },
            .list(SystemAPI.prune, isImageWork: true, reads: nil) { request in
                try await disks.prune(request.json(for: SystemAPI.prune))
            },
            // Editors fetch it, and show no token.
            Route(SystemAPI.appSchema) { _ in
                .text(try AppSchema.document(), type: "application/schema+json")
            },
            Route(SystemAPI.version) { _ in try .json(version) },
            Route(SystemAPI.health) { _ in try .json(["status": "ok"]) },
            Route(SystemAPI.healthz) { _ in try .json(["status": "ok"]) },
            .perform(SystemAPI.ready) { request in
                guard await backend.isReady() else {
                    throw Problem(
                        .runtimeUnavailable, "this node is not ready yet", hint: "see GET /v1/status for the reason")
                }
                // The hub does not affect the status: a dead hub must not take nodes out of service.
                var reply: [String: String] = ["status": "ready"]
                reply["control_plane"] = await HubState.forProbe(request.api, hubStates)
                return reply
            },
            Route(MetricsAPI.prometheus) { request in
                .text(await gauges.metrics() + request.metrics.text, type: "text/plain; version=0.0.4")
            },
        ]
    }
}
