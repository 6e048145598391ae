// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
internal import BaseText
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import ModelWeights

/// Jobs as clients of model managers know them: installations of models are among them.
package enum ManagerJobRoutes {
    package static func routes(_ backend: NodeBackend, reports: JobReports) -> [Route] {
        [
            Route(ManagerAPI.installWeights) { request in
                let wanted = try ManagerInstallRequest.read(request)
                request.audit(name: wanted.name ?? wanted.model)
                try await WeightsRoutes.judge(request.caller, hub: wanted.endpoint, backend)
                let written = try await InstalledModels(backend).installWeights(
                    wanted, namespace: try request.namespace())
                let model = written.value, job = Found(model, index: written.index)
                let begun = ManagerInstallation(job.theirs, isUnderWay: model.isUnderWay, target: model.name)
                return ManagerRoutes.answer(
                    try ManagerRoutes.joined(model, begun), model.isUnderWay ? .accepted : .ok, index: written.index)
            },
            Route(ManagerAPI.jobs, reads: .local) { request in
                let filter = try ManagerJobFilter(request)
                let (jobs, index) = try await list(request, backend, reports, filter)
                let ours = ItemList(items: jobs.map(\.job), index: index)
                let theirs: [String: [ManagerJob]] = ["jobs": jobs.map(\.theirs)]
                return ManagerRoutes.answer(try ManagerRoutes.joined(ours, theirs), index: index)
            },
            Route(ManagerAPI.job, reads: .linearizable) { request in
                let index = backend.appliedIndex
                let found: Found
                if let model = try InstallationRequest(request, backend).named() {
                    found = Found(try await InstalledModels(backend).weights(model), index: index)
                } else {
                    found = Found(try await reports.job(try request.key("job")))
                }
                return ManagerRoutes.answer(try ManagerRoutes.joined(found.job, found.theirs.rest), index: index)
            },
            Route(ManagerAPI.cancelJob) { request in
                guard let model = try InstallationRequest(request, backend).named() else {
                    let written = try await Jobs(backend).cancelJob(try request.key("job"))
                    return try changed(
                        Found(await reports.withProgress(written.value)), "cancelled", .ok, index: written.index)
                }
                let ended = try await InstallationRequest(request, backend).cancel(model)
                return try changed(Found(job: ended.job, model: ended.model), "cancelled", .ok, index: ended.index)
            },
            Route(ManagerAPI.retryJob) { request in
                guard let model = try InstallationRequest(request, backend).named() else {
                    let written = try await Jobs(backend).retryJob(
                        try request.key("job"), idempotencyKey: request.idempotencyKey,
                        change: try JobParameters.change(askedBy: request))
                    return try changed(
                        Found(await reports.withProgress(written.value)), "queued", .created, index: written.index)
                }
                let written = try await InstallationRequest(request, backend).retry(model)
                return try changed(
                    Found(written.value, index: written.index), "queued", .accepted, index: written.index)
            },
        ]
    }

    /// A job with what both kinds of clients read of it.
    private struct Found {
        var job: JobView
        /// That it installs.
        var model: WeightsView?

        var theirs: ManagerJob { ManagerJob(job, installing: model) }

        init(job: JobView, model: WeightsView?) {
            self.job = job
            self.model = model
        }

        init(_ job: JobView) { self.init(job: job, model: nil) }

        init(_ model: WeightsView, index: UInt64) {
            self.init(job: JobView(installing: model, index: index), model: model)
        }
    }

    private static func changed(
        _ found: Found, _ word: String, _ status: HTTPResponse.Status, index: UInt64
    ) throws -> APIReply {
        let change = ManagerJobChange(status: word, job: found.theirs)
        return ManagerRoutes.answer(try ManagerRoutes.joined(found.job, change), status, index: index)
    }

    /// The newest first.
    private static func list(
        _ request: APIRequest, _ backend: NodeBackend, _ reports: JobReports, _ filter: ManagerJobFilter
    ) async throws -> (jobs: [Found], index: UInt64) {
        let namespace = try request.namespaceFilter()
        let jobs = try await reports.jobs(
            namespace: namespace, name: filter.name, state: filter.state, limit: filter.limit)
        var found: [Found] = jobs.items.map { Found($0) }
        for model in try await InstallationRequest(request, backend).models(name: filter.name) {
            found.append(Found(model, index: jobs.index))
        }
        found = found.filter { filter.takes($0.job, $0.theirs) }
        found.sort { $0.job.createdAt > $1.job.createdAt }
        return (Array(found.prefix(filter.limit)), jobs.index)
    }
}

/// Which jobs are asked for, in our words or theirs.
private struct ManagerJobFilter {
    private static let limitMax = 20_000

    var name: String?
    var state: JobState?
    var limit: Int
    private var type: String?
    private var model: String?

    init(_ request: APIRequest) throws(Problem) {
        name = request.query["name"].map { InstallationJob.model(of: $0) ?? $0 }
        if let name { try Validation.name(name, kind: "job") }
        if let text = request.query["state"] ?? request.query["status"], !text.isEmpty {
            state = JobState.allCases.first { $0.rawValue == text || ManagerJob.status(of: $0) == text }
            guard state != nil else {
                let all = JobState.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(.badRequest, "unknown state \(Validation.shown(text)): expected one of \(all)")
            }
        }
        let given = try ManagerRoutes.limit(request) ?? Self.limitMax
        limit = min(max(1, given), Self.limitMax)
        type = request.query["type"]
        model = request.query["modelId"]?.lowercased()
    }

    func takes(_ job: JobView, _ theirs: ManagerJob) -> Bool {
        if let state, job.state != state { return false }
        if let type, !type.isEmpty, theirs.type != type { return false }
        if let model, !model.isEmpty, theirs.payload?.hfModelId.lowercased() != model { return false }
        return true
    }
}

/// `{"hfModelId": …}` means the same as `{"model": …}`.
struct ManagerInstallRequest: Decodable {
    private static let patternsMax = 100

    var hfModelId: String?
    var revision: String?
    var target: String?
    var files: [String]?
    var nodes: [String]?
    var endpoint: String?
    var token: Secret?

    static func read(_ request: APIRequest) throws(Problem) -> InstallWeightsRequest {
        let form = try request.json(Self.self)
        guard let model = form.hfModelId else { return try request.json(InstallWeightsRequest.self) }
        return InstallWeightsRequest(
            model: model, revision: form.revision, include: patterns(form.files ?? []),
            // Theirs is a directory, `Qwen/Qwen3-0.6B` where nobody names another.
            name: form.target.map { HubModelName.short($0) }, nodes: form.nodes, endpoint: form.endpoint,
            token: form.token)
    }

    /// What is there of it stays.
    static func again(_ model: WeightsView) -> InstallWeightsRequest {
        let files = (model.files ?? []).map(\.path)
        return InstallWeightsRequest(
            model: model.model, revision: model.revision, include: files.count > patternsMax ? nil : patterns(files),
            name: model.name, endpoint: model.endpoint)
    }

    /// Names of files: a bracket in them is no set of characters.
    private static func patterns(_ files: [String]) -> [String]? {
        files.isEmpty ? nil : files.map { $0.replacingBytes("[", with: "?") }
    }
}
