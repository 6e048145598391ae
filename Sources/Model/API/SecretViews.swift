// SPDX-License-Identifier: Apache-2.0

// Secrets. Names are pinned in docs/reference/api.md.

/// `PUT /v1/secrets/{name}`
public struct PutSecretRequest: Hashable, Codable, Sendable {
    public enum Encoding: String, Hashable, Codable, Sendable, CaseIterable { case text, base64 }

    public var data: Secret
    /// What `data` is; nil for text.
    public var encoding: Encoding?

    public init(data: Secret, encoding: Encoding? = nil) {
        self.data = data
        self.encoding = encoding
    }

    public init(_ bytes: SecretBytes) { self.init(data: bytes.base64, encoding: .base64) }

    /// - Throws: for what is too long, empty, or no Base64.
    public func content() throws(Problem) -> SecretBytes {
        let bytes = encoding == .base64 ? SecretBytes(base64: data) : SecretBytes(Array(data.text.utf8))
        guard let bytes else {
            throw Problem(.badRequest, "data is not Base64", hint: "leave `encoding` out to send text")
        }
        try Validation.secretData(bytes)
        return bytes
    }
}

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
    /// In the answer to a write of what it says already: no version was made. Else nil.
    public var unchanged: Bool?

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
