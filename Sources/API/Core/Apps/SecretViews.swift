// SPDX-License-Identifier: Apache-2.0
public import Model

// Secrets. Names are pinned in api-routes.md.

/// `PUT /v1/secrets/{name}`
public struct PutSecretRequest: Hashable, Codable, Sendable {
    public enum Encoding: String, Hashable, Codable, Sendable, CaseIterable {
        case text, base64
        /// Lines of `NAME:PASSWORD`. The daemon stores them as `NAME:HASH`, for the basic authentication of routes.
        case passwords
    }

    public var data: Secret
    /// `base64` for binary data, or `passwords` to store up to 200 lines of `NAME:PASSWORD` as hashes. Nil for text.
    public var encoding: Encoding?

    public init(data: Secret, encoding: Encoding? = nil) {
        self.data = data
        self.encoding = encoding
    }

    public init(_ bytes: SecretBytes) { self.init(data: bytes.base64, encoding: .base64) }

    /// - Throws: for what is too long, or no Base64.
    public func content() throws(Problem) -> SecretBytes {
        let bytes = encoding == .base64 ? SecretBytes(base64: data) : SecretBytes(Array(data.text.utf8))
        guard let bytes else {
            throw Problem(.badRequest, "`data` is not valid Base64", hint: "omit `encoding` to send text").at("data")
        }
        try Problem.at("data", Validation.secretData(bytes))
        return bytes
    }
}
