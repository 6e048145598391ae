// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// Jobs, and the schedules that make them.
enum JobRoutes {
    private static let limitMax = 20_000

    static let all: [Route] = [
        Route(.get, "/v1/jobs", reads: .local) { request in
            let wantsInstallations = try request.flag("installations")
            let model = wantsInstallations ? request.query["name"].flatMap { InstallationJob.model(of: $0) } : nil
            let name = model ?? request.query["name"]
            if let name { try Validation.name(name, kind: "job") }
            let state = try request.query["state"].map { text throws(Problem) in
                guard let state = JobState(rawValue: text) else {
                    let all = JobState.allCases.map(\.rawValue).joined(separator: ", ")
                    throw Problem(.badRequest, "state \(Validation.shown(text)) is none of \(all)")
                }
                return state
            }
            let limit = try request.query["limit"].map { text throws(Problem) in
                guard let limit = Int(text), (1...limitMax).contains(limit) else {
                    throw Problem(.badRequest, "limit \(Validation.shown(text)) is not in 1...\(limitMax)")
                }
                return limit
            }
            var list = try await request.backend.jobs(
                namespace: try request.namespaceFilter(), name: name, state: state, limit: limit ?? limitMax)
            if wantsInstallations {
                var all: [JobView] = model == nil ? list.items : []
                for one in try await Installations(request).models(name: name) {
                    let job = Installations.job(one, index: list.index)
                    guard state == nil || job.state == state else { continue }
                    all.insert(job, at: all.firstIndex { $0.createdAt < job.createdAt } ?? all.endIndex)
                }
                list.items = Array(all.prefix(limit ?? limitMax))
            }
            return try .json(list, index: list.index)
        },
        Route(.post, "/v1/jobs", body: .json) { request in
            var body = try request.json(JobRequest.self)
            try Validation.jobName(body.name, kind: "job")
            body.spec = try Validation.job(body.spec, named: body.name)
            let namespace = try request.namespaceFilter() ?? ObjectKey.defaultNamespace
            try Authorization.judge(request.caller, body.spec, in: namespace)
            return try created(
                try await request.backend.runJob(body, namespace: namespace, idempotencyKey: request.idempotencyKey))
        },
        Route(.get, "/v1/jobs/{name}", reads: .linearizable) { request in
            let index = await request.backend.appliedIndex()
            if let model = try Installations(request).named() {
                return try .json(
                    Installations.job(try await Installations(request).model(model), index: index), index: index)
            }
            let job = try await request.backend.job(try request.key("job"))
            return try .json(job, index: index, version: job.version)
        },
        Route(.get, "/v1/jobs/{name}/results", reads: .linearizable) { request in
            if let model = try Installations(request).named() {
                throw Problem(
                    .notFound, "an installation has no results but its files", hint: "hivemind model info \(model.name)"
                )
            }
            let index = await request.backend.appliedIndex()
            return try .json(try await request.backend.results(ofJob: try request.key("job")), index: index)
        },
        Route(.delete, "/v1/jobs/{name}") { request in
            if let model = try Installations(request).named() {
                throw Problem(
                    .conflict, "an installation is listed as long as its model is there",
                    hint: "hivemind model rm \(model.name)")
            }
            return APIReply(.noContent, index: try await request.backend.removeJob(try request.key("job")))
        },
        Route(.post, "/v1/jobs/{name}/cancel") { request in
            if let model = try Installations(request).named() {
                let ended = try await Installations(request).cancel(model)
                return try .json(Installations.own(ended.job, ended.model), index: ended.index)
            }
            let written = try await request.backend.cancelJob(try request.key("job"))
            return try .json(written.value, index: written.index, version: written.value.version)
        },
        Route(.post, "/v1/jobs/{name}/retry", body: .json) { request in
            if let model = try Installations(request).named() {
                let written = try await Installations(request).retry(model)
                return try .json(
                    Installations.job(written.value, index: written.index), .accepted, index: written.index)
            }
            return try created(
                try await request.backend.retryJob(
                    try request.key("job"), idempotencyKey: request.idempotencyKey,
                    change: try JobParameters.change(askedBy: request)))
        },

        Route(.get, "/v1/crons", reads: .local) { request in
            let list = try await request.backend.crons(namespace: try request.namespaceFilter())
            return try .json(list, index: list.index)
        },
        Route(.get, "/v1/crons/{name}", reads: .linearizable) { request in
            let key = try request.key("schedule")
            let index = await request.backend.appliedIndex()
            let cron = try await request.backend.cron(key)
            return try .json(cron, index: index, version: cron.version)
        },
        Route(.put, "/v1/crons/{name}", body: .json) { request in
            let key = try request.key("schedule")
            var body = try request.json(CronRequest.self)
            try Validation.jobName(key.name, kind: "schedule")
            body.spec = try Validation.job(body.spec, named: key.name)
            if let window = body.windowMilliseconds, !(1000...31_536_000_000).contains(window) {
                throw Problem(.badRequest, "window_milliseconds: \(window) is not within 1 s to a year")
            }
            try Authorization.judge(request.caller, body.spec, in: key.namespace)
            let written = try await request.backend.putCron(key, body)
            return try .json(
                written.value, written.created ? .created : .ok, index: written.index, version: written.value.version)
        },
        Route(.delete, "/v1/crons/{name}") { request in
            APIReply(.noContent, index: try await request.backend.deleteCron(try request.key("schedule")))
        },
        Route(.post, "/v1/crons/{name}/pause") { try await pause($0, true) },
        Route(.post, "/v1/crons/{name}/resume") { try await pause($0, false) },
        Route(.post, "/v1/crons/{name}/trigger", body: .json) { request in
            try created(
                try await request.backend.triggerCron(
                    try request.key("schedule"), idempotencyKey: request.idempotencyKey,
                    change: try JobParameters.change(askedBy: request)))
        },
    ]

    private static func created(_ written: Written<JobView>) throws -> APIReply {
        try .json(written.value, .created, index: written.index, version: written.value.version)
    }

    private static func pause(_ request: APIRequest, _ paused: Bool) async throws -> APIReply {
        let written = try await request.backend.pauseCron(try request.key("schedule"), paused)
        return try .json(written.value, index: written.index, version: written.value.version)
    }
}

extension Authorization {
    static func judge(_ caller: Caller, _ spec: JobSpec, in namespace: String) throws(Problem) {
        try judge(
            caller, AppSpec(key: ObjectKey(namespace: namespace, name: spec.service.name), services: [spec.service]))
    }
}
