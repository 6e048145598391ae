// SPDX-License-Identifier: Apache-2.0

/// Hides secrets in one pass over a text. `Secret.hide` needs a pass for each secret, and a project can have thousands.
///
/// A secret above 64 bytes is searched in pieces of that size. A collision of hashes only hides more text.
package struct SecretIndex: Sendable {
    private static let piecesMax: Int = 100_000
    /// Shorter values also occur by chance.
    private static let pieceBytesMin: Int = 4
    static let pieceBytesMax: Int = 64
    private static let emptyHash: UInt64 = 0xcbf2_9ce4_8422_2325

    /// By the first four bytes of a piece. The lowest bit stands for a length of 1.
    private var lengths: [UInt32: UInt64] = [:]
    private var hashes: Set<UInt64> = []
    private var pieceCount: Int = 0

    package init() {}

    var isEmpty: Bool { hashes.isEmpty }

    /// An index with too many pieces hides the whole text.
    package var isFull: Bool { pieceCount > Self.piecesMax }

    package mutating func add(_ secret: Secret) {
        let bytes: [UInt8] = Array(secret.text.utf8)
        let length: Int = min(bytes.count, Self.pieceBytesMax)
        pieceCount += 1 + max(0, bytes.count - 1) / Self.pieceBytesMax
        guard !isFull, length >= Self.pieceBytesMin else { return }
        let bit: UInt64 = 1 << UInt64(length - 1)
        for offset in stride(from: 0, to: bytes.count, by: length) {
            let start: Int = min(offset, bytes.count - length)
            lengths[Self.key(of: bytes, at: start), default: 0] |= bit
            hashes.insert(bytes[start..<(start + length)].reduce(Self.emptyHash, Self.extended))
        }
    }

    mutating func add(_ other: SecretIndex) {
        pieceCount += other.pieceCount
        guard !isFull else { return }
        lengths.merge(other.lengths) { $0 | $1 }
        hashes.formUnion(other.hashes)
    }

    package func hide(in text: String) -> String {
        guard !isFull else { return "<redacted>\n" }
        guard !hashes.isEmpty else { return text }
        let bytes: [UInt8] = Array(text.utf8)
        var shown: [UInt8] = []
        var hiddenEnd: Int = -1
        for start in bytes.indices {
            if let end = endOfLongestPiece(in: bytes, at: start) {
                if start > hiddenEnd { shown += "<redacted>".utf8 }
                hiddenEnd = max(hiddenEnd, end)
            } else if start >= hiddenEnd {
                shown.append(bytes[start])
            }
        }
        return String(decoding: shown, as: UTF8.self)
    }

    private func endOfLongestPiece(in bytes: [UInt8], at start: Int) -> Int? {
        guard start + Self.pieceBytesMin <= bytes.count, var rest = lengths[Self.key(of: bytes, at: start)] else {
            return nil
        }
        var (hash, end): (UInt64, Int) = (Self.emptyHash, start)
        var found: Int?
        while rest != 0, end < bytes.count {
            hash = Self.extended(hash, bytes[end])
            end += 1
            if rest & 1 == 1, hashes.contains(hash) { found = end }
            rest >>= 1
        }
        return found
    }

    private static func key(of bytes: [UInt8], at start: Int) -> UInt32 {
        let high: UInt32 = UInt32(bytes[start]) << 8 | UInt32(bytes[start + 1])
        let low: UInt32 = UInt32(bytes[start + 2]) << 8 | UInt32(bytes[start + 3])
        return high << 16 | low
    }

    /// One step of FNV-1a.
    private static func extended(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
}
