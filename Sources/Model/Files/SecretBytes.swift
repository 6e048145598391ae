// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials

/// Bytes for the eyes of whom they are for alone, exact to the last one: JSON has them in Base64; descriptions, mirrors and
/// logs do not have them.
public struct SecretBytes: Hashable, Sendable {
    public let bytes: [UInt8]

    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// Nil for what is not Base64.
    public init?(base64: Secret) {
        guard let data = Data(base64Encoded: base64.text) else { return nil }
        bytes = Array(data)
    }

    /// For a seal or a request.
    public var base64: Secret { Secret(Data(bytes).base64EncodedString()) }
}

extension SecretBytes: Codable {
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let value = SecretBytes(base64: try container.decode(Secret.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "not valid Base64")
        }
        self = value
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(base64)
    }
}

extension SecretBytes: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { "<redacted>" }
    public var debugDescription: String { description }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
