// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel
internal import Idioms

/// Masks credentials in text that is printed.
public enum Secrets {
    public static let mask = "********"

    /// Whether the name of a setting suggests that its value is a credential.
    public static func isSecret(name: String) -> Bool {
        let name = name.lowercased()
        guard !name.hasByteSuffix("tokens") else { return false }
        let words = ["passw", "passphrase", "secret", "token", "credential", "authorization", "jaas", "cookie", "pwd"]
        let isKey = name.hasByteSuffix("key") && !["primarykey", "partitionkey", "key"].contains(name)
        return isKey || name.hasByteSuffix("pass") || words.contains(where: name.containsBytes)
    }

    public static func masked(_ value: String, named name: String) -> String {
        isSecret(name: name) && !["", "true", "false"].contains(value.lowercased()) ? mask : masked(value)
    }

    /// Masks the passwords of URLs and bearer tokens. Where the name suggests a credential, it also masks the values of
    /// `NAME=VALUE`, `--NAME VALUE` and `"NAME": "VALUE"`, also with escaped quotes. `true` and `false` stay.
    public static func masked(_ text: String) -> String {
        let bytes = Array(text.utf8)
        var (result, index, nameStart) = ([UInt8](), 0, 0)
        var name: String { String(utf8: bytes[nameStart..<index]) }
        /// The length of a quote with the backslashes that escape it, or nil if there is none.
        func quoteLength(at start: Int) -> Int? {
            let end = bytes[start...].prefix(16).firstIndex { $0 != 92 }
            return end.flatMap { bytes[$0] == 34 ? $0 - start + 1 : nil }
        }
        func value(at start: Int) -> Range<Int> {
            if let length = quoteLength(at: start), length > 1 {
                var end = start + length
                // A quote inside the value has more backslashes.
                while end < bytes.count, bytes[end - 1] == 92 || quoteLength(at: end) != length { end += 1 }
                return (start + length)..<end
            }
            guard start < bytes.count, bytes[start] == 34 || bytes[start] == 39 else {
                let word = bytes[start...].prefix { $0 > 32 && $0 != 38 }
                // A quote at the end of the word closes the text around it.
                let last = word.lastIndex { !"\"';,)]}".utf8.contains($0) } ?? start
                return start..<(word[last...].firstIndex { $0 == 34 || $0 == 39 } ?? word.endIndex)
            }
            var end = start + 1
            while end < bytes.count, bytes[end] != bytes[start] { end += bytes[end] == 92 ? 2 : 1 }
            return (start + 1)..<min(end, bytes.count)
        }
        while index < bytes.count {
            let byte = bytes[index]
            var hidden: Range<Int>?
            if byte == 58, bytes[index...].starts(with: "://".utf8) {
                // A password that was not percent-encoded can contain a slash, so the last `@` counts.
                let url = bytes[(index + 3)...].prefix(2048).prefix { $0 > 32 && $0 != 34 }
                if let at = url.lastIndex(of: 64), let colon = url[..<at].firstIndex(of: 58),
                    !url[..<colon].contains(47)
                {
                    hidden = (colon + 1)..<at
                }
            } else if byte == 61, isSecret(name: name) {
                hidden = value(at: index + 1)
            } else if byte == 32, index - nameStart >= 5, bytes[nameStart] == 45 || bytes[nameStart] == 66,
                name == "Bearer" || (name.hasBytePrefix("--") && isSecret(name: name)),
                bytes.dropFirst(index + 1).first != 45
            {
                hidden = value(at: index + 1)
            } else if index > nameStart, let length = quoteLength(at: index),
                bytes.dropFirst(index + length).first == 58,
                let quote = bytes[(index + length + 1)...].firstIndex(where: { $0 != 32 }),
                quoteLength(at: quote) == length, isSecret(name: name)
            {
                hidden = value(at: quote)
            }
            if let hidden, !["", "true", "false"].contains(String(utf8: bytes[hidden]).lowercased()) {
                result += bytes[index..<hidden.lowerBound] + mask.utf8
                (index, nameStart) = (hidden.upperBound, hidden.upperBound)
                continue
            }
            result.append(byte)
            index += 1
            if !((97...122).contains(byte | 32) || (48...57).contains(byte) || "_-.".utf8.contains(byte)) {
                nameStart = index
            }
        }
        return String(utf8: result)
    }

    /// Masks all text in a JSON value, by the names of its members and by its content.
    public static func masked(_ value: Value, named name: String = "") -> Value {
        switch value {
        case .text(let text): return .text(masked(text, named: name))
        case .object(let members): return .object(members.map { .init($0.name, masked($0.value, named: $0.name)) })
        case .list(let values):
            // In a command line, the value of `--password` is the next word.
            let options = [""] + values.map { $0.plainText.hasBytePrefix("-") ? $0.plainText : "" }
            return .list(zip(values, options).map { masked($0, named: $1.containsBytes("=") ? "" : $1) })
        default: return value
        }
    }
}
