// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ModelWeights

/// Jobs, and the schedules that make them.
package enum JobRoutes {
    private static let limitMax = 20_000

    package static func routes(_ backend: NodeBackend, reports: JobReports) -> [Route] {
        [
            .list(JobAPI.list) { request in
                let wantsInstallations = try request.flag("installations")
                let model = wantsInstallations ? request.query["name"].flatMap { InstallationJob.model(of: $0) } : nil
                let name = model ?? request.query["name"]
                if let name { try Validation.name(name, kind: "job") }
                let state = try request.query["state"].map { text throws(Problem) in
                    guard let state = JobState(rawValue: text) else {
                        let all = JobState.allCases.map(\.rawValue).joined(separator: ", ")
                        throw Problem(.badRequest, "unknown state \(Validation.shown(text)): expected one of \(all)")
                    }
                    return state
                }
                let limit: Int = try request.limit(atMost: limitMax) ?? limitMax
                var list = try await reports.jobs(
                    namespace: try request.namespaceFilter(), name: name, state: state, limit: limit)
                if wantsInstallations {
                    var all: [JobView] = model == nil ? list.items : []
                    for one in try await InstallationRequest(request, backend).models(name: name) {
                        let job = Installations.job(one, index: list.index)
                        guard state == nil || job.state == state else { continue }
                        all.insert(job, at: all.firstIndex { $0.createdAt < job.createdAt } ?? all.endIndex)
                    }
                    list.items = Array(all.prefix(limit))
                }
                return list
            },
            Route(JobAPI.create, dryRun: .supported) { request in
                var body = try request.json(for: JobAPI.create)
                request.audit(name: body.name)
                try Problem.at("name", Validation.jobName(body.name, kind: "job"))
                body.spec = try Problem.at("spec", Validation.job(body.spec, named: body.name))
                let namespace = try request.namespace()
                try Authorization.judge(request.caller, body.spec, in: namespace)
                return try await created(
                    reports,
                    try await Jobs(backend).runJob(body, namespace: namespace, idempotencyKey: request.idempotencyKey))
            },
            .get(JobAPI.specOfApp) { try await Jobs(backend).jobSpec(of: $0.key("app"), service: $0.query["service"]) },
            Route(JobAPI.get, reads: .linearizable) { request in
                let index = backend.appliedIndex
                if let model = try InstallationRequest(request, backend).named() {
                    return try .json(
                        Installations.job(try await InstallationRequest(request, backend).model(model), index: index),
                        index: index)
                }
                let job = try await reports.job(try request.key("job"))
                return try .json(job, index: index, version: job.version)
            },
            .get(JobAPI.results) { request in
                if let model = try InstallationRequest(request, backend).named() {
                    throw Problem(
                        .notFound, "an installation has no results other than the model's files",
                        hint: "hivemind model info \(model.argument)"
                    )
                }
                return try await reports.results(ofJob: request.key("job"))
            },
            .delete(JobAPI.delete) { request in
                if let model = try InstallationRequest(request, backend).named() {
                    throw Problem(
                        .conflict, "cannot delete the install job of a model while the model exists",
                        hint: "hivemind model uninstall \(model.argument)")
                }
                return try await Jobs(backend).removeJob(request.key("job"))
            },
            Route(JobAPI.cancel, dryRun: .supported) { request in
                if let model = try InstallationRequest(request, backend).named() {
                    let ended = try await InstallationRequest(request, backend).cancel(model)
                    return try .json(Installations.own(ended.job, ended.model), index: ended.index)
                }
                let written = try await Jobs(backend).cancelJob(try request.key("job"))
                return try .json(
                    await reports.withProgress(written.value), index: written.index, version: written.value.version)
            },
            Route(JobAPI.retry, dryRun: .supported) { request in
                if let model = try InstallationRequest(request, backend).named() {
                    let written = try await InstallationRequest(request, backend).retry(model)
                    return try .json(
                        Installations.job(written.value, index: written.index), .accepted, index: written.index)
                }
                return try await created(
                    reports,
                    try await Jobs(backend).retryJob(
                        try request.key("job"), idempotencyKey: request.idempotencyKey,
                        change: try JobParameters.change(askedBy: request)))
            },

            .list(CronAPI.list) { try await Crons(backend).crons(namespace: $0.namespaceFilter()) },
            .get(CronAPI.get, version: \.version) { try await Crons(backend).cron($0.key("schedule")) },
            .put(CronAPI.put, version: \.version) { request in
                let key = try request.key("schedule")
                var body = try request.json(for: CronAPI.put)
                try Problem.at("name", Validation.jobName(key.name, kind: "schedule"))
                body.spec = try Problem.at("spec", Validation.job(body.spec, named: key.name))
                if let window = body.windowMilliseconds, !(1000...31_536_000_000).contains(window) {
                    throw Problem(.badRequest, "window_milliseconds: \(window) is not between 1 second and 1 year").at(
                        "window_milliseconds")
                }
                try Authorization.judge(request.caller, body.spec, in: key.namespace)
                return try await Crons(backend).putCron(key, body)
            },
            .delete(CronAPI.delete) { try await Crons(backend).deleteCron($0.key("schedule")) },
            Route(CronAPI.pause, dryRun: .supported) { try await pause($0, backend, true) },
            Route(CronAPI.resume, dryRun: .supported) { try await pause($0, backend, false) },
            Route(CronAPI.trigger, dryRun: .supported) { request in
                try await created(
                    reports,
                    try await Crons(backend).triggerCron(
                        try request.key("schedule"), idempotencyKey: request.idempotencyKey,
                        change: try JobParameters.change(askedBy: request)))
            },
        ]
    }

    private static func created(_ reports: JobReports, _ written: Written<JobView>) async throws -> JSONReply<JobView> {
        try .json(
            await reports.withProgress(written.value), .created, index: written.index, version: written.value.version)
    }

    private static func pause(_ request: APIRequest, _ backend: NodeBackend, _ paused: Bool) async throws -> JSONReply<
        CronView
    > {
        let written = try await Crons(backend).pauseCron(try request.key("schedule"), paused)
        return try .json(written.value, index: written.index, version: written.value.version)
    }
}

extension Authorization {
    static func judge(_ caller: Caller, _ spec: JobSpec, in namespace: String) throws(Problem) {
        try judge(
            caller, AppSpec(key: ObjectKey(namespace: namespace, name: spec.service.name), services: [spec.service]))
    }
}
