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

    /// - Throws: `notFound` in words about the job, which is what was asked for.
    func model(_ key: ObjectKey) async throws -> WeightsView {
        do {
            return try await request.backend.weights(key)
        } catch let problem as Problem where problem.code == .notFound {
            throw Problem(
                .notFound,
                "no job `\(InstallationJob.id(of: key.name))`: an installation is gone once it is cancelled or its model is removed",
                hint: "begin it: hivemind model install OWNER/NAME --name \(key.name)")
        }
    }

    /// What is there of it is removed.
    /// - Returns: the model as it was.
    func cancel(_ key: ObjectKey) async throws -> (job: JobView, model: WeightsView, index: UInt64) {
        let model: WeightsView = try await self.model(key)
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
        let again = ManagerInstallRequest.again(try await self.model(key))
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

    /// Why it is as it is: what each volume that lacks files does or waits for.
    static func why(_ model: WeightsView) -> WhyView {
        let job = JobView(installing: model, index: 0)
        var answer = "job `\(job.id)` is \(job.state.rawValue)"
        if let reason = job.reason { answer += ": \(reason.message)" }
        let items = model.volumes.compactMap { volume -> WhyView.Item? in
            let doing: String
            switch volume.phase {
            case .ready: return nil
            case .waiting: doing = "waits until another volume has the files"
            case .fetching: doing = "is fetched from the hub on `\(volume.node)`"
            case .copying: doing = "is copied to `\(volume.node)` from another node"
            case .failed: doing = "has failed"
            }
            return WhyView.Item(about: "volume \(volume.volume)", reason: volume.reason ?? Reason(.waiting, doing))
        }
        return WhyView(kind: "job", name: job.id, answer: answer, items: items)
    }

    /// The queue does not know installations: a job can follow only one that has completed.
    /// - Throws: `conflict` for any other.
    static func checkFollowable(_ model: WeightsView) throws(Problem) {
        guard !model.isReady else { return }
        let id = InstallationJob.id(of: model.name)
        throw Problem(
            .conflict, "installation `\(id)` has not completed, and a job cannot wait for one in the queue",
            hint: "hivemind job \(model.isUnderWay ? "wait" : "retry") \(id), then run this job")
    }
}
