// SPDX-License-Identifier: Apache-2.0
internal import BaseText

extension Project {
    /// The project as one Compose file without variables, in the order of `docker compose config`. Reading it gives the same project.
    public var canonicalYAML: String {
        var text = YAMLText()
        let first = ["name", "services", "networks", "volumes", "secrets", "configs"]
        let values = sortedValues
        let entries =
            first.compactMap { key in values[key].map { (key, $0) } }
            + values.entries.filter { !first.contains($0.key) }
        text.write(Mapping(entries), indent: 0)
        return text.text
    }
}

/// Block style, with quotes only where a text would be something else without.
private struct YAMLText {
    private(set) var text = ""

    mutating func write(_ map: Mapping, indent: Int, isInList: Bool = false) {
        for (index, (key, value)) in map.entries.enumerated() {
            if index > 0 || !isInList { text += String(repeating: " ", count: indent) }
            // Keys have no variables, so nothing is doubled.
            text += Self.quoted(key, dollar: "$") + ":"
            write(value, indent: indent)
        }
    }

    /// What stands behind a key.
    private mutating func write(_ value: Value, indent: Int) {
        switch value.content {
        case .map(let map) where !map.isEmpty:
            text += "\n"
            write(map, indent: indent + 2)
        case .list(let list) where !list.isEmpty:
            text += "\n"
            write(list, indent: indent + 2)
        default: text += " " + scalar(value, indent: indent + 2) + "\n"
        }
    }

    private mutating func write(_ list: [Value], indent: Int) {
        for value in list {
            text += String(repeating: " ", count: indent) + "-"
            if let map = value.map, !map.isEmpty {
                text += " "
                write(map, indent: indent + 2, isInList: true)
            } else {
                write(value, indent: indent)
            }
        }
    }

    private func scalar(_ value: Value, indent: Int) -> String {
        switch value.content {
        case .null: "null"
        case .bool(let bool): bool ? "true" : "false"
        case .integer(let integer): String(integer)
        case .number(let number):
            number.isNaN ? ".nan" : number.isInfinite ? (number > 0 ? ".inf" : "-.inf") : NumberText.json(number)
        case .list: "[]"
        case .map: "{}"
        case .text(let text), .plain(let text): Self.block(text, indent: indent) ?? Self.quoted(text)
        }
    }

    /// Lines as they stand, when there are several and nothing invisible would get lost.
    private static func block(_ text: String, indent: Int) -> String? {
        let body = text.hasByteSuffix("\n") ? text.dropLast() : text[...]
        let lines = body.splitBytes(at: "\n", omittingEmpty: false)
        guard lines.count > 1, let first = lines.first, !first.isEmpty, !first.hasBytePrefix(" "),
            lines.last?.isEmpty == false,
            text.unicodeScalars.allSatisfy({ $0 == "\n" || $0.value >= 0x20 && $0.value < 0x7F || $0.value > 0xA0 }),
            !lines.contains(where: { $0.hasByteSuffix(" ") }), !text.containsBytes("\u{FEFF}"),
            !text.containsBytes("\u{2028}"),
            !text.containsBytes("\u{2029}")
        else { return nil }
        let margin = String(repeating: " ", count: indent)
        let written = lines.map { $0.isEmpty ? "" : margin + $0.replacingBytes("$", with: "$$") }
        return (text.hasByteSuffix("\n") ? "|\n" : "|-\n") + written.joined(separator: "\n")
    }

    private static func quoted(_ text: String, dollar: String = "$$") -> String {
        if isPlain(text) { return text.replacingBytes("$", with: dollar) }
        var quoted = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": quoted += "\\\""
            case "\\": quoted += "\\\\"
            case "\n": quoted += "\\n"
            case "\t": quoted += "\\t"
            case "\r": quoted += "\\r"
            case "$": quoted += dollar
            case _
            where scalar.value < 0x20 || (0x7F...0xA0).contains(scalar.value)
                || [0x2028, 0x2029, 0xFEFF].contains(scalar.value):
                let digits = String(scalar.value, radix: 16)
                quoted += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: quoted.unicodeScalars.append(scalar)
            }
        }
        return quoted + "\""
    }

    /// Whether a text is the same text without quotes, also for readers that know older YAML.
    private static func isPlain(_ text: String) -> Bool {
        guard let first = text.unicodeScalars.first, case .text = PlainScalar.resolve(text) else { return false }
        let isWord = ["y", "n", "yes", "no", "on", "off", "<<", "="].contains(text.lowercased())
        let isNumber =
            first.value >= 0x30 && first.value <= 0x39 && text.allSatisfy { "0123456789:.-_eE+TZ ".contains($0) }
        return !isWord && !isNumber && !text.containsBytes("\u{2028}") && !text.containsBytes("\u{2029}")
            && !"-?:,[]{}#&*!|>'\"%@` ~".unicodeScalars.contains(first)
            && !text.containsBytes(": ") && !text.containsBytes(" #") && !text.hasByteSuffix(":")
            && !text.hasByteSuffix(" ")
            && text.unicodeScalars.allSatisfy {
                $0.value >= 0x20 && $0.value < 0x7F || $0.value > 0xA0 && $0.value < 0xFEFF
            }
    }
}
