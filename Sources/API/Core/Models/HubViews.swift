// SPDX-License-Identifier: Apache-2.0
public import Model

// What hubs of models say. Names are pinned in api-routes.md.

/// `POST /v1/hub/search`
public struct HubSearchRequest: Hashable, Codable, Sendable {
    public var query: String
    /// At most 100; nil for 20.
    public var limit: Int?
    /// Address of the hub; nil for Hugging Face.
    public var endpoint: String?
    public var token: Secret?
    /// Leaves out the models that no built-in runtime can serve.
    public var compatibleOnly: Bool?
    /// Accepts a cached response of the last 10 minutes.
    public var preferCache: Bool?

    public init(query: String, limit: Int? = nil, endpoint: String? = nil, token: Secret? = nil) {
        self.query = query
        self.limit = limit
        self.endpoint = endpoint
        self.token = token
    }
}

/// A model that was found.
public struct HubModelSummary: Hashable, Codable, Sendable {
    public var model: String
    /// `text-generation`
    public var task: String?
    public var downloads: Int64?
    public var likes: Int64?
    /// Nil where the hub does not say it.
    public var isGated: Bool?
    /// `transformers`
    public var library: String?
    public var tags: [String]?
    /// The built-in runtimes that can serve the model, judged by its task and tags.
    public var runtimes: [String]?

    public init(
        model: String, task: String? = nil, downloads: Int64? = nil, likes: Int64? = nil, isGated: Bool? = nil
    ) {
        self.model = model
        self.task = task
        self.downloads = downloads
        self.likes = likes
        self.isGated = isGated
    }
}

/// Models that were found.
public struct HubSearchView: Hashable, Codable, Sendable {
    public var items: [HubModelSummary]
    public var index: UInt64
    /// Set if the hub is unreachable: the time of the cached result.
    public var answeredAt: Timestamp?
    /// The time of the hub's response, if the cache answered because of `preferCache`.
    public var cachedAt: Timestamp?

    public init(items: [HubModelSummary], index: UInt64, answeredAt: Timestamp? = nil) {
        self.items = items
        self.index = index
        self.answeredAt = answeredAt
    }
}

/// `POST /v1/hub/model`
public struct HubModelRequest: Hashable, Codable, Sendable {
    public var model: String
    /// A branch, a tag or a commit; nil for `main`.
    public var revision: String?
    /// Patterns of files; nil for all.
    public var include: [String]?
    public var exclude: [String]?
    /// Address of the hub; nil for Hugging Face.
    public var endpoint: String?
    public var token: Secret?

    public init(
        model: String, revision: String? = nil, include: [String]? = nil, exclude: [String]? = nil,
        endpoint: String? = nil, token: Secret? = nil
    ) {
        self.model = model
        self.revision = revision
        self.include = include
        self.exclude = exclude
        self.endpoint = endpoint
        self.token = token
    }
}

/// A model as its hub has it, and which nodes have room for it.
public struct HubModelView: Hashable, Codable, Sendable {
    public var model: String
    public var revision: String
    public var commit: String
    /// Whether its owner must grant access.
    public var isGated: Bool
    public var license: String?
    public var sizeBytes: Int64
    public var files: [WeightsFile]
    /// Estimated from its files; nil if none has weights.
    public var gpuMemoryBytes: Int64?
    /// Those that answer.
    public var nodes: [WeightsRoomView]
    /// Set if the hub is unreachable: the time of the cached result.
    public var answeredAt: Timestamp?
    public var proposal: RuntimeProposal?

    public init(
        model: String, revision: String, commit: String, isGated: Bool, license: String?, sizeBytes: Int64,
        files: [WeightsFile], gpuMemoryBytes: Int64? = nil, nodes: [WeightsRoomView], answeredAt: Timestamp? = nil
    ) {
        self.model = model
        self.revision = revision
        self.commit = commit
        self.isGated = isGated
        self.license = license
        self.sizeBytes = sizeBytes
        self.files = files
        self.gpuMemoryBytes = gpuMemoryBytes
        self.nodes = nodes
        self.answeredAt = answeredAt
    }
}

/// `POST /v1/hub/refresh`
public struct HubRefreshRequest: Hashable, Codable, Sendable {
    public static let modelsMax = 100

    /// Model IDs; nil for all cached queries.
    public var models: [String]?
    /// Address of the hub; nil for Hugging Face.
    public var endpoint: String?
    public var token: Secret?
    /// Also fetches the lists of the most downloaded models.
    public var top: Bool?

    public init(models: [String]? = nil, endpoint: String? = nil, token: Secret? = nil) {
        self.models = models
        self.endpoint = endpoint
        self.token = token
    }
}

/// What came of asking a hub once more.
public struct HubRefreshView: Hashable, Codable, Sendable {
    /// The id of a model, or the words of a search.
    public var question: String
    /// Nil for a search.
    public var revision: String?
    public var commit: String?
    /// Whether the hub's answer is new or has changed.
    public var isNew: Bool
    /// Of the answer that is kept now; nil when there is none.
    public var answeredAt: Timestamp?
    /// Why the refresh failed.
    public var reason: Reason?

    public init(
        question: String, revision: String? = nil, commit: String? = nil, isNew: Bool = false,
        answeredAt: Timestamp? = nil, reason: Reason? = nil
    ) {
        self.question = question
        self.revision = revision
        self.commit = commit
        self.isNew = isNew
        self.answeredAt = answeredAt
        self.reason = reason
    }
}
