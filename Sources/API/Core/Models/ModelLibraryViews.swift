// SPDX-License-Identifier: Apache-2.0
public import Model

// Names are pinned in api-routes.md.

/// The runtime and the resources that suit a model on this cluster's nodes.
public struct RuntimeProposal: Hashable, Codable, Sendable {
    /// Whether one built-in runtime can serve the model, whatever the nodes are.
    public struct Compatibility: Hashable, Codable, Sendable {
        public var runtime: String
        public var isCompatible: Bool
        public var reason: String

        public init(runtime: String, isCompatible: Bool, reason: String) {
            self.runtime = runtime
            self.isCompatible = isCompatible
            self.reason = reason
        }
    }

    /// A built-in runtime, or `custom` if none can serve the model.
    public var runtime: String
    /// Nil for the runtime's default.
    public var image: String?
    /// The weights file to load, for a runtime that needs one.
    public var file: String?
    public var gpus: Int = 0
    public var memoryBytes: Int64?
    /// `text-generation`, from the hub or inferred from the files.
    public var task: String?
    public var architecture: String?
    /// False if no node has enough memory.
    public var fits: Bool = true
    public var reason: String
    public var compatibility: [Compatibility] = []
    /// A model definition in YAML, for `model apply`.
    public var definition: String = ""

    public init(runtime: String, reason: String) {
        self.runtime = runtime
        self.reason = reason
    }
}

/// An item of `GET /v1/hub/collections`.
public struct HubCollectionView: Hashable, Codable, Sendable {
    public var name: String
    public var title: String
    public var description: String
    public var models: [HubModelSummary]

    public init(name: String, title: String, description: String, models: [HubModelSummary]) {
        self.name = name
        self.title = title
        self.description = description
        self.models = models
    }
}

/// `GET /v1/hub/cache`
public struct HubCacheView: Hashable, Codable, Sendable {
    public var count: Int
    /// The time of the newest response; nil if the cache is empty.
    public var refreshedAt: Timestamp?
    /// The most downloaded first.
    public var items: [HubModelSummary]

    public init(count: Int, refreshedAt: Timestamp?, items: [HubModelSummary]) {
        self.count = count
        self.refreshedAt = refreshedAt
        self.items = items
    }
}

/// `PUT /v1/hub/settings`
public struct HubSettingsRequest: Hashable, Codable, Sendable {
    /// Nil for Hugging Face.
    public var endpoint: String?
    /// Nil keeps the stored token if the endpoint stays the same. An empty token deletes it.
    public var token: Secret?
    /// A duration of at least `1m`, or `off`. Nil for a day.
    public var syncInterval: String?

    public init(endpoint: String? = nil, token: Secret? = nil, syncInterval: String? = nil) {
        self.endpoint = endpoint
        self.token = token
        self.syncInterval = syncInterval
    }
}

/// The hub that requests use if they name none.
public struct HubSettingsView: Hashable, Codable, Sendable {
    public var isConfigured: Bool
    public var endpoint: String
    public var hasToken: Bool
    public var syncInterval: String

    public init(isConfigured: Bool, endpoint: String, hasToken: Bool, syncInterval: String) {
        self.isConfigured = isConfigured
        self.endpoint = endpoint
        self.hasToken = hasToken
        self.syncInterval = syncInterval
    }
}
