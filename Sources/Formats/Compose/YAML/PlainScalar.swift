// SPDX-License-Identifier: Apache-2.0

/// What a scalar without quotes is where the key does not say, as in `environment`: YAML 1.2 with the numbers of 1.1.
///
/// `yes`, `no`, `on` and `off` are text, and so is `22:22`; `0755` and `0o755` are octal, `1_000` is a thousand.
enum PlainScalar {
    static func resolve(_ text: String) -> Value.Content {
        switch text {
        case "", "~", "null", "Null", "NULL": return .null
        case "true", "True", "TRUE": return .bool(true)
        case "false", "False", "FALSE": return .bool(false)
        case ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF": return .number(.infinity)
        case "-.inf", "-.Inf", "-.INF": return .number(-.infinity)
        case ".nan", ".NaN", ".NAN": return .number(.nan)
        default: break
        }
        guard let first = text.utf8.first, isDigit(first) || "+-.".utf8.contains(first) else { return .text(text) }
        if let integer = integer(text) { return .integer(integer) }
        if UInt64(text) != nil { return .text(text) }
        return number(text).map(Value.Content.number) ?? .text(text)
    }

    /// As the text of a variable or label: numbers arrive without what they do not need, `1.10` as `1.1`.
    /// - Returns: nil for null.
    static func text(_ content: Value.Content) -> String? {
        switch content {
        case .null, .list, .map: nil
        case .bool(let bool): bool ? "true" : "false"
        case .integer(let integer): String(integer)
        case .number(let number): NumberText.general(number)
        case .text(let text): text
        case .plain(let plain): text(resolve(plain))
        }
    }

    static func integer(_ written: String) -> Int? {
        var text = written.replacing("_", with: "")
        guard written.utf8.first != UInt8(ascii: "_") else { return nil }
        var sign = ""
        if let first = text.first, first == "-" || first == "+" { sign = String(text.removeFirst()) }
        guard text.utf8.first.map(isDigit) == true else { return nil }
        let prefixes = ["0x": 16, "0b": 2, "0o": 8]
        if let radix = prefixes[String(text.prefix(2)).lowercased()] {
            return Int(sign + text.dropFirst(2), radix: radix)
        }
        if text.utf8.count > 1, text.utf8.first == UInt8(ascii: "0"), let octal = Int(sign + text, radix: 8) {
            return octal
        }
        return Int(sign + text)
    }

    private static func number(_ written: String) -> Double? {
        let text = written.replacing("_", with: "")
        let isNumber =
            text.utf8.allSatisfy { isDigit($0) || "+-.eE".utf8.contains($0) } && text.utf8.contains(where: isDigit)
        guard isNumber, text.last != "e", text.last != "E" else { return nil }
        // `Double` takes neither `.5` nor `5.` everywhere.
        return Double(text.hasSuffix(".") ? text + "0" : text.hasPrefix(".") ? "0" + text : text)
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
}
