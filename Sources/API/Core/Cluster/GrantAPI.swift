// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for the permissions of stored work.
public enum GrantAPI {
    public static let list = Endpoint<NoBody, ItemList<GrantView>>(
        .get, "/v1/grants", access: .read(.app), group: .access,
        summary: "List stored work and the users whose permissions it has")
    public static let take = Endpoint<GrantTakeRequest, ItemList<GrantView>>(
        .post, "/v1/grants/take", access: .write(.app), group: .access,
        summary: "Let stored work run with the caller's permissions")
}

public struct GrantView: Hashable, Codable, Sendable {
    public enum State: String, Hashable, Codable, Sendable, CaseIterable {
        case active
        /// The user has lost access, and the work continues within the stored limits.
        case ended
        case paused
        /// The work has no grant, because it is an old record.
        case unlimited
    }

    public var kind: String
    public var name: String
    public var namespace: String
    /// The service or the backup target.
    public var part: String?
    public var storedBy: String?
    public var state: State
    /// Nil while the grant is active.
    public var reason: Reason?

    public init(kind: String, key: ObjectKey, part: String?, storedBy: String?, state: State, reason: Reason?) {
        self.kind = kind
        name = key.name
        namespace = key.namespace
        self.part = part
        self.storedBy = storedBy
        self.state = state
        self.reason = reason
    }
}

public struct GrantTakeRequest: Hashable, Codable, Sendable {
    public var kind: String
    public var name: String
    /// Nil for all parts.
    public var part: String?

    public init(kind: String, name: String, part: String? = nil) {
        self.kind = kind
        self.name = name
        self.part = part
    }
}
