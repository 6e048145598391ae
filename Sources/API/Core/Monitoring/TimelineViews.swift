// SPDX-License-Identifier: Apache-2.0
public import Model

/// An item of `GET /v1/timeline`, the newest first: what somebody did, or what happened by itself.
public struct TimelineView: Hashable, Codable, Sendable {
    public var at: Timestamp
    /// What it is about: `app`, `task`, `node`, `job`…
    public var kind: String
    /// Nil for what is in none.
    @OrNull public var namespace: String?
    public var name: String
    @OrNull public var app: String?
    /// `root`, or the name of a token or node. Nil for automatic events.
    @OrNull public var actor: String?
    /// One word: `put`, `scale`, `released`, `out_of_memory`, `down`.
    public var what: String
    @OrNull public var detail: String?
    /// The number of consecutive repeats.
    public var times: Int
    /// The log index.
    public var index: UInt64
    /// The client's IP address, for a request to `hivemind.DOMAIN`.
    public var address: String?

    public init(
        at: Timestamp, kind: String, namespace: String?, name: String, app: String?, actor: String?, what: String,
        detail: String?, times: Int, index: UInt64
    ) {
        self.at = at
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.app = app
        self.actor = actor
        self.what = what
        self.detail = detail
        self.times = times
        self.index = index
    }
}
