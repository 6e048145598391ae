// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import ModelWeights

/// A request to a job route that may name the installation of a model. See `Installations`.
struct InstallationRequest {
    let request: APIRequest
    let backend: NodeBackend

    init(_ request: APIRequest, _ backend: NodeBackend) {
        self.request = request
        self.backend = backend
    }

    /// The model that the job of the path installs; nil for any other job.
    func named() throws(Problem) -> ObjectKey? {
        guard let name = InstallationJob.model(of: request.name) else { return nil }
        try Validation.name(name, kind: "model")
        return ObjectKey(namespace: try request.namespace(), name: name)
    }

    /// - Parameter name: of the model; nil for all.
    func models(name: String?) async throws -> [WeightsView] {
        let all = try await InstalledModels(backend).weights(namespace: try request.namespaceFilter())
        return all.items.filter { name == nil || $0.name == name }
    }

    /// - Throws: `notFound` in words about the job, which is what was asked for.
    func model(_ key: ObjectKey) async throws -> WeightsView {
        do {
            return try await InstalledModels(backend).weights(key)
        } catch let problem as Problem where problem.code == .notFound {
            throw Problem(
                .notFound,
                "no job `\(InstallationJob.id(of: key.name))`: an installation is deleted when it is cancelled or "
                    + "its model is removed",
                hint: "start the installation: hivemind model install OWNER/NAME --name \(key.argument)")
        }
    }

    /// What is there of it is removed.
    /// - Returns: the model as it was.
    func cancel(_ key: ObjectKey) async throws -> (job: JobView, model: WeightsView, index: UInt64) {
        let model: WeightsView = try await self.model(key)
        let index = try await InstalledModels(backend).removeWeights(key, unfinished: true)
        var job = JobView(installing: model, index: index)
        (job.state, job.progress, job.progressText) = (.cancelled, nil, nil)
        job.reason = Reason(.stopped, "the installation was cancelled")
        return (job, model, index)
    }

    /// What is there of it stays.
    func retry(_ key: ObjectKey) async throws -> Written<WeightsView> {
        if request.dryRun != nil {
            throw Problem(.badRequest, "an installation does not support dry_run: nothing was changed")
        }
        if request.hasBody, try request.json(JobParameters.self).parameters?.isEmpty == false {
            throw Problem(
                .badRequest, "an installation does not accept parameters", hint: "hivemind model install --help")
        }
        let again = ManagerInstallRequest.again(try await self.model(key))
        try await WeightsRoutes.judge(request.caller, hub: again.endpoint, backend)
        return try await InstalledModels(backend).installWeights(again, namespace: key.namespace)
    }
}
