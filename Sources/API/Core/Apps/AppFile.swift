// SPDX-License-Identifier: Apache-2.0
public import Model

/// A secret or config that is deployed with an app. Without `data` and `staged`, its content is the newest that the cluster has.
public struct AppFile: Hashable, Codable, Sendable {
    /// The most content that a deploy request carries. A log entry holds 4 MiB, and encoding makes the content larger.
    public static let inlineBytesMax = 1 << 20

    public var kind: FileKind
    public var name: String
    /// Base64. Without it and `staged`, the stored content stays.
    public var data: SecretBytes?
    /// The ID from `POST /v1/apps/{name}/files`. Stage files if they exceed 1 MiB in total.
    public var staged: UInt64?
    /// The app does not own it: it is written only if it is missing, and a rollback leaves it alone.
    public var shared: Bool?

    public init(kind: FileKind, name: String, data: SecretBytes? = nil, staged: UInt64? = nil, shared: Bool? = nil) {
        self.kind = kind
        self.name = name
        self.data = data
        self.staged = staged
        self.shared = shared
    }

    public var key: FileKey { FileKey(kind, name) }

    /// Applies the rules of `PUT /v1/secrets/{name}` and `PUT /v1/configs/{name}`.
    public func validate() throws(Problem) {
        if kind == .secret { try Validation.secretName(name) } else { try Validation.configName(name) }
        guard let data else { return }
        do throws(Problem) {
            if kind == .secret { return try Validation.secretData(data) }
            guard let text = String(validating: data.bytes, as: UTF8.self) else {
                throw Problem(.badRequest, "the content is not UTF-8 text", hint: "use a secret for binary data")
            }
            try Validation.configData(text)
        } catch {
            throw Problem(error.code, "\(kind.rawValue) `\(name)`: \(error.detail)", advice: error.advice)
        }
    }
}

/// The reply to `POST /v1/apps/{name}/files`.
public struct StagedFileView: Hashable, Codable, Sendable {
    /// For `AppFile.staged`, valid for an hour. Nil if the cluster has this content already.
    public var staged: UInt64?

    public init(staged: UInt64?) { self.staged = staged }
}
