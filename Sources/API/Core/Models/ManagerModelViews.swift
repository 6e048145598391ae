// SPDX-License-Identifier: Apache-2.0
public import Model

// Models as clients of model managers read them, beside our names; see `ManagerViews`.

/// A served model.
public struct ManagerModel: Hashable, Codable, Sendable {
    public var id: String
    public var displayName: String
    /// As the hub calls it; nil where nobody knows.
    public var hfModelId: String?

    /// - Parameter installed: models, of which this one may have its weights.
    public init(_ model: ServedModelView, installed: [WeightsView]) {
        id = model.name
        displayName = model.name
        hfModelId = model.fetch
        guard let volume = model.weights else { return }
        for weights in installed where weights.namespace == model.namespace {
            let ofEachReplica = "model-\(weights.name)-\(ReplicaVolumes.placeholder)"
            if volume == ofEachReplica || weights.volumes.contains(where: { $0.volume == volume }) {
                hfModelId = weights.model
            }
        }
    }
}

/// How the models are that are served. Those clients know of one at a time: it is the first that is not inactive.
public struct ManagerRuntimeStatus: Hashable, Codable, Sendable {
    public struct Condition: Hashable, Codable, Sendable {
        public var type: String
        public var status: String
        public var reason: String?
        public var message: String?
    }

    public struct InferenceService: Hashable, Codable, Sendable {
        public var name: String
        public var url: String?
        /// `True` or `False`
        public var ready: String
        public var conditions: [Condition]
    }

    public struct Deployment: Hashable, Codable, Sendable {
        public var name: String
        public var replicas: Int
        public var readyReplicas: Int
        public var availableReplicas: Int
    }

    public var inferenceService: InferenceService?
    public var deployments: [Deployment]
    public var updatedAt: Timestamp

    public init(_ models: [ServedModelView], at now: Timestamp) {
        updatedAt = now
        deployments = models.map { model in
            Deployment(
                name: model.name, replicas: model.replicas.desired, readyReplicas: model.replicas.ready,
                availableReplicas: model.replicas.ready)
        }
        guard let active = models.first(where: { $0.state != "inactive" }) else { return }
        let ready = active.replicas.ready > 0 ? "True" : "False"
        inferenceService = InferenceService(
            name: active.name, url: active.address, ready: ready,
            conditions: [
                Condition(
                    type: "Ready", status: ready, reason: active.reason?.code.rawValue, message: active.reason?.message)
            ])
    }
}

/// What speaks for and against a model.
public struct ManagerValidation: Hashable, Codable, Sendable {
    public struct Check: Hashable, Codable, Sendable {
        public var name: String
        /// `pass`, `warn` or `fail`
        public var status: String
        public var message: String
    }

    public var valid: Bool
    public var errors: [String]
    public var checks: [Check]
    public var generatedAt: Timestamp

    public init(_ items: [ServedModelReport.Item], at now: Timestamp) {
        let failed = items.filter { $0.verdict == .fail }
        valid = failed.isEmpty
        errors = failed.map(\.detail)
        checks = items.map { item in
            let hint = item.hint.map { "; \($0)" } ?? ""
            return Check(name: item.check, status: item.verdict.rawValue, message: item.detail + hint)
        }
        generatedAt = now
    }
}

/// What a hub has.
public struct ManagerSearch: Hashable, Codable, Sendable {
    public struct Found: Hashable, Codable, Sendable {
        public var id: String
        public var modelId: String
        public var downloads: Int64
        public var likes: Int64
        public var pipelineTag: String?
        /// Whether any built-in runtime can serve the model.
        public var compatible: Bool
        public var vllmCompatible: Bool
        public var runtimes: [String]

        private enum CodingKeys: String, CodingKey {
            case id, modelId, downloads, likes, compatible, vllmCompatible, runtimes
            case pipelineTag = "pipeline_tag"
        }
    }

    public var results: [Found]

    public init(_ models: [HubModelSummary]) {
        results = models.map { model in
            let runtimes: [String] = model.runtimes ?? []
            return Found(
                id: model.model, modelId: model.model, downloads: model.downloads ?? 0, likes: model.likes ?? 0,
                pipelineTag: model.task, compatible: !runtimes.isEmpty, vllmCompatible: runtimes.contains("vllm"),
                runtimes: runtimes)
        }
    }
}
