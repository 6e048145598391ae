// SPDX-License-Identifier: Apache-2.0

/// What there is to know of a secret but its value.
public struct SecretView: Hashable, Codable, Sendable {
    public struct Version: Hashable, Codable, Sendable {
        /// The unique commit index of the write.
        public var version: UInt64
        public var createdAt: Timestamp
        /// Apps whose containers have it, sorted.
        public var usedBy: [String]

        public init(version: UInt64, createdAt: Timestamp, usedBy: [String]) {
            self.version = version
            self.createdAt = createdAt
            self.usedBy = usedBy
        }
    }

    public var name: String
    public var namespace: String
    /// The newest.
    public var version: UInt64
    /// Of the newest version.
    public var updatedAt: Timestamp
    /// Apps that have any version, sorted.
    public var usedBy: [String]
    /// Those that are kept, newest first.
    public var versions: [Version]
    /// True in the reply to a write of the same value, which creates no version.
    public var unchanged: Bool?
    /// Nil unless the value comes from an external store.
    public var source: SecretSourceView?

    public init(
        name: String, namespace: String, version: UInt64, updatedAt: Timestamp, usedBy: [String], versions: [Version]
    ) {
        self.name = name
        self.namespace = namespace
        self.version = version
        self.updatedAt = updatedAt
        self.usedBy = usedBy
        self.versions = versions
    }
}

/// The external store that a secret is refreshed from, without its credentials.
public struct SecretSourceView: Hashable, Codable, Sendable {
    /// `vault` or `url`.
    public var kind: String
    /// Without the query, which may contain a credential.
    public var url: String
    public var field: String?
    /// The time between two refreshes, such as `5m`.
    public var refresh: String
    /// Why the last refresh failed; nil if it succeeded.
    public var error: String?
    public var failingSince: Timestamp?

    public init(kind: String, url: String, field: String?, refresh: String) {
        self.kind = kind
        self.url = url
        self.field = field
        self.refresh = refresh
    }
}
