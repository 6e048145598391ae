// SPDX-License-Identifier: Apache-2.0
internal import ByteText
public import HopsModel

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
        isSecret(name: name) && !value.isEmpty ? mask : masked(value)
    }

    /// Masks the passwords of URLs and bearer tokens. Where the name suggests a credential, it also masks the values of
    /// `NAME=VALUE`, `--NAME VALUE` and `"NAME": "VALUE"`.
    public static func masked(_ text: String) -> String {
        let bytes = Array(text.utf8)
        var (result, index, nameStart) = ([UInt8](), 0, 0)
        var name: String { String(decoding: bytes[nameStart..<index], as: UTF8.self) }
        func value(at start: Int) -> Range<Int> {
            guard start < bytes.count, bytes[start] == 34 || bytes[start] == 39 else {
                return start..<(bytes[start...].firstIndex { $0 <= 32 || $0 == 38 } ?? bytes.count)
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
            } else if byte == 34, bytes.dropFirst(index + 1).first == 58,
                let quote = bytes[(index + 2)...].firstIndex(where: { $0 != 32 }), bytes[quote] == 34,
                isSecret(name: name)
            {
                hidden = value(at: quote)
            }
            if let hidden, !hidden.isEmpty {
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
        return String(decoding: result, as: UTF8.self)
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
