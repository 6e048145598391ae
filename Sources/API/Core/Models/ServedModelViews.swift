// SPDX-License-Identifier: Apache-2.0
public import Model

// Served models. Names are pinned in api-routes.md.

/// An app that is a model, as whoever asks it sees it.
public struct ServedModelView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    public var runtime: String
    /// 1, 2, 3…: each change of the definition makes one.
    public var version: Int
    /// `inactive`, `loading`, `canary`, or an app's status.
    public var state: String
    public var replicas: ReplicaCounts
    /// Of OpenAI's API, for containers of the cluster.
    public var address: String?
    public var reason: Reason?
    public var image: String
    public var weights: String?
    public var file: String?
    public var fetch: String?
    public var context: Int?

    public init(_ app: AppView, _ service: ServiceView, _ label: ServedModelLabel) {
        name = app.name
        namespace = app.namespace
        version = app.release
        runtime = label.runtime
        state = app.status == .stopped ? "inactive" : app.rollout?.rest == .canary ? "canary" : app.status.rawValue
        replicas = app.replicas
        address = service.vip.map { "http://\($0):\(label.port)/v1" }
        reason = app.reason ?? service.reason
        image = service.image
        weights = label.volume
        file = label.file
        fetch = label.fetch
        context = label.context
        // That nobody answers yet is how models begin, and no trouble.
        if let reason, reason.has(.notYetHealthy) {
            self.reason = Reason(reason.code, "the model is loading")
            if state == AppView.Status.degraded.rawValue || (app.status == .deploying && replicas.ready == 0) {
                state = "loading"
            }
        }
    }

    /// Nil for any other app.
    public init?(_ app: AppView) {
        for service in app.services {
            guard let label = ServedModelLabel(service.spec) else { continue }
            self.init(app, service, label)
            return
        }
        return nil
    }
}

/// `POST /v1/models/check`
public struct ServedModelCheckRequest: Hashable, Codable, Sendable {
    /// The definition, in YAML.
    public var text: String

    public init(text: String) { self.text = text }
}

/// What speaks for and against serving a model.
public struct ServedModelReport: Hashable, Codable, Sendable {
    public enum Verdict: String, Hashable, Codable, Sendable, CaseIterable { case pass, warn, fail }

    public struct Item: Hashable, Codable, Sendable, Advising {
        public var check: String
        public var verdict: Verdict
        public var detail: String
        public var hint: String?
        /// The commands in `hint`, as data.
        public var actions: [FixAction]?

        public init(_ check: String, _ verdict: Verdict, _ detail: String, hint: String? = nil) {
            self.check = check
            self.verdict = verdict
            self.detail = detail
            self.hint = hint
        }

        public init(_ check: String, _ verdict: Verdict, _ detail: String, advice: Hint?) {
            self.init(check, verdict, detail)
            self.advice = advice
        }
    }

    public var model: String
    public var items: [Item]
    /// The service to deploy as the app `model`. Nil if the definition has errors.
    public var service: ServiceSpec?

    public init(model: String, items: [Item]) {
        self.model = model
        self.items = items
    }
}
