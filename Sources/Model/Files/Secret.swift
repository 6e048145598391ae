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
        // The search runs on the original text only. Secrets that match parts of the marker would otherwise multiply it.
        let bytes: [UInt8] = Array(text.utf8)
        var isHidden: [Bool] = [Bool](repeating: false, count: bytes.count)
        for value in Set(secrets.map { Array($0.text.utf8) }) where value.count >= hiddenBytesMin {
            for range in bytes.ranges(of: value) { for index in range { isHidden[index] = true } }
        }
        var shown: [UInt8] = []
        for index in bytes.indices where !isHidden[index] || index == 0 || !isHidden[index - 1] {
            if isHidden[index] { shown += "<redacted>".utf8 } else { shown.append(bytes[index]) }
        }
        return String(decoding: shown, as: UTF8.self)
    }
}

extension Secret: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { "<redacted>" }
    public var debugDescription: String { description }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
