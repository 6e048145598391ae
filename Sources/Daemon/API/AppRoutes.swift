// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

enum AppRoutes {
    static let all: [Route] = [
        Route(.get, "/v1/apps", reads: .local) { request in
            let list = try await request.backend.apps(namespace: try request.namespaceFilter())
            return try .json(list, index: list.index)
        },
        Route(.get, "/v1/apps/{name}", reads: .linearizable) { request in
            let key = try request.key("app")
            // Read before the app, so that the app is at least as new as the index that is answered.
            let index = await request.backend.appliedIndex()
            let app = try await request.backend.app(key)
            return try .json(app, index: index, version: app.version)
        },
        Route(.put, "/v1/apps/{name}", body: .json, takesCondition: true) { request in
            let condition = try request.condition()
            let body = try request.json(PutAppRequest.self)
            let spec = try Validation.app(AppSpec(key: try request.key("app"), services: body.services))
            try Authorization.judge(request.caller, spec)
            let canary = try body.canary.map { try CanaryShare($0) }
            let written: Written<AppView>
            if let plan = request.query["plan"] {
                guard canary == nil else {
                    throw Problem(
                        .invalidSpec, "a plan is of a release for all replicas", hint: "leave out `canary` or `plan`")
                }
                written = try await request.backend.putApp(
                    spec, condition, plan: plan, given: body.given ?? [:], pull: body.pull ?? [:])
            } else {
                written = try await request.backend.putApp(spec, condition, canary: canary, pull: body.pull ?? [:])
            }
            return try accepted(written, written.operation == nil ? .ok : .accepted)
        },
        Route(.post, "/v1/apps/{name}/plan", body: .json, reads: .linearizable) { request in
            let body = try request.json(PutAppRequest.self)
            let spec = try Validation.app(AppSpec(key: try request.key("app"), services: body.services))
            try Authorization.judge(request.caller, spec)
            let index = await request.backend.appliedIndex()
            let plan = try await request.backend.planApp(
                spec, given: body.given ?? [:], expecting: request.query["plan"], pull: body.pull ?? [:])
            return try .json(plan, index: index)
        },
        Route(.delete, "/v1/apps/{name}", takesCondition: true) { request in
            let key = try request.key("app"), condition = try request.condition()
            return APIReply(.accepted, index: try await request.backend.deleteApp(key, condition))
        },
        Route(.post, "/v1/apps/{name}/scale", body: .json) { request in
            let key = try request.key("app")
            let scale = try request.json(ScaleRequest.self)
            try Validation.replicas(scale.replicas)
            if let service = scale.service { try Validation.name(service, kind: "service") }
            return try accepted(
                try await request.backend.scaleApp(key, scale, idempotencyKey: request.idempotencyKey))
        },
        Route(.get, "/v1/apps/{name}/autoscale", reads: .local) { request in
            let list = try await request.backend.autoscaling(of: try request.key("app"))
            return try .json(list, index: list.index)
        },
        Route(.put, "/v1/apps/{name}/autoscale", body: .json) { request in
            let key = try request.key("app"), rule = try request.json(AutoscaleRequest.self)
            try rule.validate()
            if rule.command != nil { try request.permit(.write, .exec) }
            return try .json(try await request.backend.autoscale(key, rule))
        },
        Route(.delete, "/v1/apps/{name}/autoscale") { request in
            let service = request.query["service"]
            if let service { try Validation.name(service, kind: "service") }
            return APIReply(
                .noContent,
                index: try await request.backend.endAutoscaling(of: try request.key("app"), service: service))
        },
        Route(.post, "/v1/apps/{name}/restart") { request in
            if let written = try await changedService(request, .restart) { return try accepted(written) }
            return try accepted(
                try await request.backend.restartApp(
                    try request.key("app"), idempotencyKey: request.idempotencyKey))
        },
        Route(.post, "/v1/apps/{name}/stop") { request in
            if let written = try await changedService(request, .stop) { return try accepted(written) }
            return try accepted(
                try await request.backend.stopApp(try request.key("app"), idempotencyKey: request.idempotencyKey))
        },
        Route(.post, "/v1/apps/{name}/start") { request in
            if let written = try await changedService(request, .start) { return try accepted(written) }
            return try accepted(
                try await request.backend.startApp(try request.key("app"), idempotencyKey: request.idempotencyKey))
        },
        Route(.post, "/v1/apps/{name}/rollout", body: .json) { request in
            let key = try request.key("app"), step = try request.json(RolloutRequest.self).step
            let written = try await request.backend.guideRollout(key, step, idempotencyKey: request.idempotencyKey)
            return try accepted(written, written.operation == nil ? .ok : .accepted)
        },
        Route(.post, "/v1/apps/{name}/rename", body: .json) { request in
            let key = try request.key("app"), name = try request.json(RenameRequest.self).name
            try Validation.name(name, kind: "app")
            let written = try await request.backend.renameApp(key, to: name, idempotencyKey: request.idempotencyKey)
            return try accepted(written, .ok)
        },
        Route(.get, "/v1/apps/{name}/releases", reads: .linearizable) { request in
            let list = try await request.backend.releases(
                try request.key("app"), withSpecs: try request.flag("specs"))
            return try .json(list, index: list.index)
        },
        Route(.post, "/v1/apps/{name}/rollback", body: .json) { request in
            let key = try request.key("app"), caller = request.caller
            // A body is not needed: without one it is the release before.
            let release = request.body.readableBytes > 0 ? try request.json(RollbackRequest.self).to : nil
            let written = try await request.backend.rollBackApp(
                key, to: release, idempotencyKey: request.idempotencyKey
            ) { spec in try Authorization.judge(caller, spec) }
            return try accepted(written, written.operation == nil ? .ok : .accepted)
        },
        Route(.get, "/v1/apps/{name}/logs", reads: .local) { request in
            let key = try request.key("app")
            let filter = try request.logFilter()
            var reply = APIReply(.ok, index: await request.backend.appliedIndex())
            reply.body = .stream(
                LogStream(lines: try await request.backend.logs(key, filter), follow: filter.follow))
            return reply
        },
        Route(.get, "/v1/operations/{id}", reads: .linearizable) { request in
            let index = await request.backend.appliedIndex()
            let id = request.names["id"] ?? ""
            let operation = try await request.backend.operation(id)
            guard request.isVisible(operation.namespace) else {
                throw Problem(.notFound, "no operation \(Validation.shown(id))")
            }
            return try .json(operation, index: index)
        },
    ]

    /// Nil where the whole app is meant.
    private static func changedService(_ request: APIRequest, _ action: ServiceAction) async throws -> Written<AppView>?
    {
        guard let service = request.query["service"] else { return nil }
        try Validation.name(service, kind: "service")
        return try await request.backend.changeService(
            service, of: try request.key("app"), action, idempotencyKey: request.idempotencyKey)
    }

    private static func accepted(
        _ written: Written<AppView>, _ status: HTTPResponse.Status = .accepted
    ) throws -> APIReply {
        try APIReply.json(written.value, status, index: written.index, version: written.value.version)
            .location(written.operation.map { "/v1/operations/\($0)" })
    }
}
