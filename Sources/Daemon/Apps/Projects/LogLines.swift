// SPDX-License-Identifier: Apache-2.0
package import Model

/// The end of a child process's log, safe to store and print.
package func lastLines(_ count: Int, of log: [UInt8], hiding secrets: [Secret]) -> [String] {
    var index: SecretIndex = SecretIndex()
    for secret in secrets { index.add(secret) }
    return index.hide(in: String(decoding: log, as: UTF8.self)).split(whereSeparator: \.isNewline).suffix(count)
        .map { (line: Substring) -> String in
            // Buildah names the cause at the end of a long line.
            let scalars: Substring.UnicodeScalarView = line.unicodeScalars
            guard scalars.count > 300 else { return oneLine(line, 300) }
            return oneLine(line, 120) + " ... " + oneLine(Substring(scalars.suffix(175)), 175)
        }
}

/// Makes a text from a repository or a server safe to store and print.
package func oneLine(_ text: some StringProtocol, _ length: Int) -> String {
    String(String.UnicodeScalarView(text.unicodeScalars.prefix(length).map { Validation.isControl($0) ? " " : $0 }))
}

/// The values of a `.env` file that are long enough to be passwords, and that a log must therefore not show.
package func passwords(in env: Secret?) -> [Secret] {
    let values: [Substring] = (env?.text ?? "").split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
        .compactMap { $0.split(separator: "=", maxSplits: 1).last }
    return values.flatMap { $0.split { "\"' ".contains($0) } }.filter { $0.count >= 8 }.map { Secret(String($0)) }
}

/// Hides secrets in one pass over a text. `Secret.hide` needs a pass for each secret, and a project can have thousands.
///
/// A secret above 64 bytes is searched in pieces of that size. A collision of hashes only hides more text.
struct SecretIndex: Sendable {
    private static let piecesMax: Int = 100_000
    /// Shorter values also occur by chance.
    private static let pieceBytesMin: Int = 4
    private static let pieceBytesMax: Int = 64
    private static let emptyHash: UInt64 = 0xcbf2_9ce4_8422_2325

    /// By the first four bytes of a piece. The lowest bit stands for a length of 1.
    private var lengths: [UInt32: UInt64] = [:]
    private var hashes: Set<UInt64> = []
    private var pieceCount: Int = 0

    /// An index with too many pieces hides the whole text.
    var isFull: Bool { pieceCount > Self.piecesMax }

    mutating func add(_ secret: Secret) {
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

    func hide(in text: String) -> String {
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
