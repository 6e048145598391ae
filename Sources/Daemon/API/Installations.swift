// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Installations of models as jobs, `NAME.install`. Each is a view of its model: it has no row, and is there as long as that is.
struct Installations {
    let request: APIRequest

    init(_ request: APIRequest) { self.request = request }

    /// The model that the job of the path installs; nil for any other job.
    func named() throws(Problem) -> ObjectKey? {
        guard let name = InstallationJob.model(of: request.name) else { return nil }
        try Validation.name(name, kind: "model")
        return ObjectKey(namespace: try request.namespaceFilter() ?? ObjectKey.defaultNamespace, name: name)
    }

    /// - Parameter name: of the model; nil for all.
    func models(name: String?) async throws -> [WeightsView] {
        let all = try await request.backend.weights(namespace: try request.namespaceFilter())
        return all.items.filter { name == nil || $0.name == name }
    }

    /// What is there of it is removed.
    /// - Returns: the model as it was.
    func cancel(_ key: ObjectKey) async throws -> (job: JobView, model: WeightsView, index: UInt64) {
        let model = try await request.backend.weights(key)
        let index = try await request.backend.removeWeights(key, unfinished: true)
        var job = JobView(installing: model, index: index)
        (job.state, job.progress, job.progressText) = (.cancelled, nil, nil)
        job.reason = Reason(.stopped, "it was cancelled")
        return (job, model, index)
    }

    /// What is there of it stays.
    func retry(_ key: ObjectKey) async throws -> Written<WeightsView> {
        if request.dryRun != nil {
            throw Problem(.badRequest, "dry_run is not possible for an installation: nothing was changed")
        }
        if request.hasBody, try request.json(JobParameters.self).parameters?.isEmpty == false {
            throw Problem(.badRequest, "an installation takes no parameters", hint: "hivemind model install --help")
        }
        let again = ManagerInstallRequest.again(try await request.backend.weights(key))
        try WeightsRoutes.judge(request.caller, hub: again.endpoint)
        return try await request.backend.installWeights(again, namespace: key.namespace)
    }

    /// With the command that begins it in our own words.
    static func own(_ job: JobView, _ model: WeightsView) -> JobView {
        var job = job
        job.spec.service.command = ["hivemind", "model", "install", model.model]
        return job
    }

    static func job(_ model: WeightsView, index: UInt64) -> JobView {
        own(JobView(installing: model, index: index), model)
    }
}
