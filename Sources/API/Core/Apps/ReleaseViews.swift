// SPDX-License-Identifier: Apache-2.0
public import Model

/// An item of `GET /v1/apps/{name}/releases`, the newest first.
public struct ReleaseView: Hashable, Codable, Sendable {
    /// 1, 2, 3… per app.
    public var release: Int
    /// True for the newest release, even if it was rolled back.
    public var current: Bool
    /// Of the service named like the app, else of its first.
    public var image: String
    /// A summary without environment values; nil if the previous release is no longer kept.
    public var changes: [String]?
    /// The release that it restored.
    public var rollbackTo: Int?
    /// How its rollout ended, or that it has not; nil when that is no longer known.
    public var state: RolloutView.State?
    /// Why it failed.
    public var reason: Reason?
    /// For the last three failed releases: the last log lines of the task that failed, while that log is kept.
    public var log: [String]?
    /// During its rollout: how many replicas get it for now.
    public var canary: String?
    public var rest: RolloutView.Rest?
    /// Who asked for it, as in the audit; nil when that is not known.
    public var author: String?
    /// The git commit that the release was deployed from.
    public var commit: String?
    /// The first line of that commit's message.
    public var subject: String?
    /// The namespace whose images it has taken.
    public var imagesFrom: String?
    /// The image of the service that takes the app's requests. `image` may be that of its database.
    public var mainImage: String?
    public var createdAt: Timestamp
    public var endedAt: Timestamp?
    /// Only with `?specs=true`, because they contain the environment.
    public var services: [ServiceSpec]?

    public init(
        release: Int, current: Bool, image: String, changes: [String]?, rollbackTo: Int? = nil,
        state: RolloutView.State? = nil, reason: Reason? = nil, createdAt: Timestamp, endedAt: Timestamp? = nil,
        services: [ServiceSpec]? = nil
    ) {
        self.release = release
        self.current = current
        self.image = image
        self.changes = changes
        self.rollbackTo = rollbackTo
        self.state = state
        self.reason = reason
        self.createdAt = createdAt
        self.endedAt = endedAt
        self.services = services
    }
}

/// `POST /v1/apps/{name}/rollback`
public struct RollbackRequest: Hashable, Codable, Sendable {
    /// A release number; nil for the last successful release that differs from the current one.
    public var to: Int?

    public init(to: Int?) { self.to = to }
}

/// `POST /v1/tasks/{id}/kill`
public struct SignalRequest: Hashable, Codable, Sendable {
    /// `SIGHUP`, `hup` or `1`; nil for SIGKILL.
    public var signal: String?

    public init(signal: String?) { self.signal = signal }
}
