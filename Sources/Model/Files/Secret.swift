// SPDX-License-Identifier: Apache-2.0

/// Text for the eyes of whom it is for alone: JSON has it as it is; descriptions, mirrors and logs do not.
public struct Secret: Hashable, Codable, Sendable {
    /// For a request, a seal or a terminal nobody else sees.
    public let text: String

    public init(_ text: String) { self.text = text }

    public init(from decoder: any Decoder) throws {
        text = try decoder.singleValueContainer().decode(String.self)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }
}

extension Secret {
    /// Shorter values also occur by chance, and replacing them would garble the text.
    private static let hiddenBytesMin = 4

    /// Replaces the secrets in a message of another program or server, which may repeat what it was given.
    public static func hide(_ secrets: [Secret], in text: String) -> String {
        var bytes = Array(text.utf8)
        let values = secrets.map { Array($0.text.utf8) }.filter { $0.count >= hiddenBytesMin }
        for value in values.sorted(by: { $0.count > $1.count }) { bytes.replace(value, with: Array("<redacted>".utf8)) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension Secret: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { "<redacted>" }
    public var debugDescription: String { description }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
