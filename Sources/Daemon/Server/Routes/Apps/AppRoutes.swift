// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

package enum AppRoutes {
    package static func routes(_ backend: NodeBackend, logs: AppLogs, operations: Operations) -> [Route] {
        [
            .list(AppAPI.list) { try await Apps(backend).apps(namespace: $0.namespaceFilter()) },
            .get(AppAPI.get, version: \.version) { try await Apps(backend).app($0.key("app")) },
            // The first deploy or plan with a database assembles and imports the image of its tools.
            Route(
                AppAPI.put, isImageWork: true, takesCondition: true,
                dryRun: .rejected(hint: "send the same body to POST /v1/apps/{name}/plan")
            ) {
                request in
                let options = try request.deployOptions(), body = try request.json(for: AppAPI.put)
                let written = try await Deployer(backend).apply(body, for: try request.key("app"), options)
                return try accepted(written, written.operation == nil ? .ok : .accepted)
            },
            Route(AppAPI.plan, isImageWork: true, reads: .linearizable, isAudited: false) { request in
                let options = try request.deployOptions(), body = try request.json(for: AppAPI.plan)
                let index = backend.appliedIndex
                return try .json(
                    try await Deployer(backend).plan(body, for: try request.key("app"), options), index: index)
            },
            .perform(AppAPI.stageFile) { request in
                let key = try request.key("app"), file = try request.json(for: AppAPI.stageFile)
                try file.validate()
                try request.permit(.write, file.kind == .secret ? .secret : .config)
                return try await Deployer(backend).stageFile(file, for: key)
            },
            Route(AppAPI.delete, takesCondition: true, dryRun: .supported) { request in
                let key = try request.key("app"), condition = try request.condition()
                try await ProjectSeal(backend).keepSecretMarks(of: key)
                return APIReply(.accepted, index: try await Apps(backend).deleteApp(key, condition))
            },
            Route(AppAPI.scale, dryRun: .supported) { request in
                let key = try request.key("app")
                let scale = try request.json(for: AppAPI.scale)
                try Validation.replicas(scale.replicas)
                if let service = scale.service { try Problem.at("service", Validation.name(service, kind: "service")) }
                return try accepted(
                    try await Apps(backend).scaleApp(key, scale, idempotencyKey: request.idempotencyKey))
            },
            .list(AppAPI.getAutoscale) { try await Autoscaling(backend).autoscaling(of: $0.key("app")) },
            Route(AppAPI.putAutoscale, dryRun: .supported) { request in
                let key = try request.key("app"), rule = try request.json(for: AppAPI.putAutoscale)
                try rule.validate()
                if rule.command != nil { try request.permit(.write, .exec) }
                return try .json(try await Autoscaling(backend).autoscale(key, rule))
            },
            .delete(AppAPI.deleteAutoscale) { request in
                let service = request.query["service"]
                if let service { try Validation.name(service, kind: "service") }
                return try await Autoscaling(backend).endAutoscaling(of: request.key("app"), service: service)
            },
            Route(AppAPI.restart, dryRun: .supported) { try accepted(try await change($0, backend, .restart)) },
            Route(AppAPI.stop, dryRun: .supported) { try accepted(try await change($0, backend, .stop)) },
            Route(AppAPI.start, dryRun: .supported) { try accepted(try await change($0, backend, .start)) },
            Route(AppAPI.rollout, dryRun: .supported) { request in
                let key = try request.key("app"), step = try request.json(for: AppAPI.rollout).step
                let written = try await Apps(backend).guideRollout(key, step, idempotencyKey: request.idempotencyKey)
                return try accepted(written, written.operation == nil ? .ok : .accepted)
            },
            Route(AppAPI.rename, dryRun: .supported) { request in
                let key = try request.key("app"), name = try request.json(for: AppAPI.rename).name
                try Problem.at("name", Validation.name(name, kind: "app"))
                let written = try await Apps(backend).renameApp(key, to: name, idempotencyKey: request.idempotencyKey)
                return try accepted(written, .ok)
            },
            .list(AppAPI.releases, reads: .linearizable) { request in
                try await request.caller.oneAtATime {
                    try await Releases(backend).releases(
                        try request.key("app"), withSpecs: try request.flag("specs"),
                        isLimited: request.caller.namespace != nil, logs: logs)
                }
            },
            Route(AppAPI.rollback, dryRun: .supported) { request in
                let key = try request.key("app"), caller = request.caller
                // A body is not needed: without one it is the release before.
                let release = try request.optionalJSON(for: AppAPI.rollback)?.to
                let written = try await caller.oneAtATime {
                    try await Releases(backend).rollBackApp(key, to: release, idempotencyKey: request.idempotencyKey) {
                        spec in
                        try Authorization.judge(caller, spec)
                    }
                }
                return try accepted(written, written.operation == nil ? .ok : .accepted)
            },
            Route(AppAPI.logs, reads: .local) { request in
                let key = try request.key("app")
                let filter = try request.logFilter()
                var reply = APIReply(.ok, index: backend.appliedIndex)
                reply.body = .stream(
                    LogStream(lines: try await logs.read(key, filter), follow: filter.follow))
                return reply
            },
            .get(OperationAPI.get) { request in
                let id = request.names["id"] ?? ""
                let operation = try await operations.operation(id)
                guard request.isVisible(operation.namespace) else {
                    throw Problem(.notFound, "no operation \(Validation.shown(id))")
                }
                return operation
            },
        ]
    }

    /// Applies the action to the service that the query names, or to the whole app.
    private static func change(_ request: APIRequest, _ backend: NodeBackend, _ action: ServiceAction) async throws
        -> Written<AppView>
    {
        let service: String? = request.query["service"]
        if let service { try Validation.name(service, kind: "service") }
        let key = try request.key("app"), apps = Apps(backend)
        if let service {
            return try await apps.changeService(service, of: key, action, idempotencyKey: request.idempotencyKey)
        }
        switch action {
        case .restart: return try await apps.restartApp(key, idempotencyKey: request.idempotencyKey)
        case .stop: return try await apps.stopApp(key, idempotencyKey: request.idempotencyKey)
        case .start: return try await apps.startApp(key, idempotencyKey: request.idempotencyKey)
        }
    }

    private static func accepted(
        _ written: Written<AppView>, _ status: HTTPResponse.Status = .accepted
    ) throws -> JSONReply<AppView> {
        try JSONReply.json(written.value, status, index: written.index, version: written.value.version)
            .location(written.operation.map { "/v1/operations/\($0)" })
    }
}

extension APIRequest {
    fileprivate func deployOptions() throws(Problem) -> Deployer.Options {
        Deployer.Options(condition: try condition(), plan: query["plan"], exactSize: try flag("exact_size"))
    }
}
