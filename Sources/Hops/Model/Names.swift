// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The rules for names of groups, features, views and other objects.
public enum Name {
    /// Columns that `hops` adds to its own queries start with this.
    public static let reservedPrefix = "_hops_"

    /// Lower case, with `_` for each space. Does not validate.
    public static func folded(_ text: String) -> String {
        let bytes = text.trimmed.utf8.map { $0 == 32 ? 95 : (65...90).contains($0) ? $0 + 32 : $0 }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Folds and validates a name.
    /// - Parameter noun: what the name is for, such as "feature group".
    public static func normalized(_ text: String, of noun: String) throws(HopsError) -> String {
        let name = folded(text)
        guard !name.isEmpty else {
            throw HopsError(.invalid, "a \(noun) name is empty", hint: "check for an extra comma")
        }
        let isValid = name.utf8.allSatisfy { $0 == 95 || (97...122).contains($0) || $0.isDigit }
        guard isValid, name.utf8.first?.isDigit == false, name.utf8.count <= 63 else {
            throw HopsError(
                .invalid, "invalid \(noun) name `\(text)`",
                hint: "use up to 63 letters, digits and underscores, and do not start with a digit")
        }
        guard !name.hasBytePrefix(reservedPrefix) else {
            throw HopsError(.invalid, "invalid \(noun) name `\(text)`: the prefix `\(reservedPrefix)` is reserved")
        }
        return name
    }

    /// Parses names that are separated by commas. Rejects a repeated name.
    public static func list(_ texts: [String], of noun: String) throws(HopsError) -> [String] {
        var names: [String] = []
        var seen: Set<String> = []
        for part in texts.flatMap({ $0.splitBytes(at: ",", omittingEmpty: false) }) {
            let name = try normalized(part, of: noun)
            guard seen.insert(name).inserted else { throw HopsError(.invalid, "\(noun) `\(name)` is listed twice") }
            names.append(name)
        }
        return names
    }

    public static func checkVersion(_ version: Int) throws(HopsError) {
        guard (1...Int(Int32.max)).contains(version) else {
            throw HopsError(.invalid, "invalid version \(version)", hint: "use a number from 1 to \(Int32.max)")
        }
    }
}

extension String {
    /// A quoted SQL identifier. An identifier cannot hold NUL, so that byte becomes U+FFFD.
    public var sqlName: String {
        "\"" + replacingBytes("\"", with: "\"\"").replacingBytes("\0", with: "\u{FFFD}") + "\""
    }

    /// A SQL expression for exactly this text. The engine's line reader changes NUL and CR, so those are spelled out.
    public var sqlText: String {
        guard utf8.contains(where: { $0 < 32 }) else { return "'" + replacingBytes("'", with: "''") + "'" }
        let hex = utf8.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        return "decode(unhex('\(hex)'))"
    }

    /// Without ASCII white space at both ends.
    public var trimmed: String {
        var bytes = utf8.drop { $0.isSpace }
        while bytes.last?.isSpace == true { bytes = bytes.dropLast() }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The text before and after the first ASCII separator. Without a separator, `tail` is nil.
    public func cut(at separator: Unicode.Scalar) -> (head: String, tail: String?) {
        let parts: [String] = splitBytes(at: separator, maxSplits: 1, omittingEmpty: false)
        return (parts[0], parts.count == 2 ? parts[1] : nil)
    }

    /// Splits at an ASCII separator that is outside brackets and double quotes, and trims the parts.
    public func splitOutsideBrackets(at separator: Unicode.Scalar) -> [String] {
        var (depth, isQuoted) = (0, false)
        let parts = Array(utf8).split(omittingEmptySubsequences: false) { byte in
            switch Unicode.Scalar(byte) {
            case "\"": isQuoted.toggle()
            case "<", "(", "[": depth += isQuoted ? 0 : 1
            case ">", ")", "]": depth -= isQuoted ? 0 : 1
            default: break
            }
            return byte == separator.value && depth == 0 && !isQuoted
        }
        return parts.map { String(decoding: $0, as: UTF8.self).trimmed }
    }
}

extension Sequence<String> {
    /// Quoted SQL identifiers, separated by commas.
    public var sqlNames: String { map(\.sqlName).joined(separator: ", ") }
    /// A SQL list of texts.
    public var sqlList: String { "[" + map(\.sqlText).joined(separator: ", ") + "]" }
}

extension Collection {
    /// Nil instead of an empty text or list.
    public var nonEmpty: Self? { isEmpty ? nil : self }
}

extension UInt8 {
    var isDigit: Bool { self >= 48 && self <= 57 }
    var isSpace: Bool { self == 32 || (self >= 9 && self <= 13) }
}
