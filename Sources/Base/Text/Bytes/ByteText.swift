// SPDX-License-Identifier: Apache-2.0

/// Searches that compare UTF-8 bytes, as the programs that read our output do.
///
/// The standard library compares grapheme clusters. It does not find a quote that follows U+0600 or precedes a combining
/// mark, nor the line feed in CR LF. Use these functions to escape or split text that comes from users.
extension StringProtocol {
    public func replacingBytes(_ old: String, with new: String) -> String {
        let (bytes, pattern) = (Array(utf8), Array(old.utf8))
        guard !pattern.isEmpty else { return String(self) }
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count)
        var index: Int = 0
        while index < bytes.count {
            if bytes[index] == pattern[0], bytes[index...].starts(with: pattern) {
                result += new.utf8
                index += pattern.count
            } else {
                result.append(bytes[index])
                index += 1
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// - Parameter separator: an ASCII character.
    public func splitBytes(
        at separator: Unicode.Scalar, maxSplits: Int = .max, omittingEmpty: Bool = true
    ) -> [String] {
        utf8.split(separator: UInt8(ascii: separator), maxSplits: maxSplits, omittingEmptySubsequences: omittingEmpty)
            .map { String(decoding: $0, as: UTF8.self) }
    }

    public func containsBytes(_ other: String) -> Bool {
        let (bytes, pattern) = (Array(utf8), Array(other.utf8))
        return pattern.isEmpty || bytes.indices.contains { bytes[$0...].starts(with: pattern) }
    }

    public func hasBytePrefix(_ prefix: String) -> Bool { utf8.starts(with: prefix.utf8) }

    public func hasByteSuffix(_ suffix: String) -> Bool { utf8.reversed().starts(with: suffix.utf8.reversed()) }

    /// One word of a POSIX shell or of an HAProxy configuration, which quote in the same way.
    public var singleQuoted: String { "'\(replacingBytes("'", with: #"'\''"#))'" }

    /// The text as one word of a shell command, with quotes only if it needs them.
    public var shellWord: String {
        let isPlain: Bool = allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./:=@%+,".contains($0)) }
        return isPlain && !isEmpty ? String(self) : singleQuoted
    }
}
