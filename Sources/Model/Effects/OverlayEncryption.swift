// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials

/// Public half of the two keys with which a node's traffic to others is encrypted (Curve25519): Base64 outside, as
/// WireGuard's own programs show it.
public struct TrafficKey: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    public static let byteCount = 32

    public let bytes: [UInt8]

    /// Nil unless there are 32.
    public init?(bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        self.bytes = bytes
    }

    /// Nil for what is not Base64 of 32 bytes.
    public init?(_ text: String) {
        guard let data = Data(base64Encoded: text) else { return nil }
        self.init(bytes: Array(data))
    }

    public static func < (left: Self, right: Self) -> Bool { left.bytes.lexicographicallyPrecedes(right.bytes) }
    public var description: String { Data(bytes).base64EncodedString() }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let key = TrafficKey(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "expected a key of \(Self.byteCount) bytes in Base64")
        }
        self = key
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

/// Where a node takes what others have encrypted for it, and with what they are to do that.
public struct EncryptedEnd: Hashable, Codable, Sendable {
    public var key: TrafficKey
    /// UDP.
    public var port: UInt16

    public init(key: TrafficKey, port: UInt16 = StandardPorts.encrypted) {
        self.key = key
        self.port = port
    }
}

/// The steps by which a running cluster turns on encryption. Nodes whose stages are adjacent reach each other, so the
/// cluster moves on only when every node has acknowledged a stage.
public enum EncryptionStage: String, Comparable, Codable, CaseIterable, Sendable {
    case off
    /// The WireGuard tunnels exist, but carry only test packets. Only this stage can be undone.
    case testing
    /// Nodes send through the tunnels, and still accept unencrypted packets.
    case switching
    case on

    public var sendsEncrypted: Bool { self >= .switching }
    public var acceptsUnencrypted: Bool { self < .on }

    public static func < (left: Self, right: Self) -> Bool {
        (allCases.firstIndex(of: left) ?? 0) < (allCases.firstIndex(of: right) ?? 0)
    }
}

/// How a node encrypts what its end of the overlay sends.
public struct OverlayEncryption: Hashable, Codable, Sendable {
    /// 32 bytes, which never leave the node.
    public var privateKey: SecretBytes
    /// What the other nodes know of it.
    public var end: EncryptedEnd
    /// Never `off`: such a node has no `OverlayEncryption`.
    public var stage: EncryptionStage = .on

    public init(privateKey: SecretBytes, end: EncryptedEnd) {
        self.privateKey = privateKey
        self.end = end
    }
}

extension OverlayEnd {
    public var encryptionStage: EncryptionStage { encryption?.stage ?? .off }

    /// The UDP ports at which other nodes reach this one: two while encryption is being turned on.
    public var underlayPorts: [UInt16] {
        (encryptionStage.acceptsUnencrypted ? [port] : []) + (encryption.map { [$0.end.port] } ?? [])
    }
}
