// SPDX-License-Identifier: Apache-2.0

/// Scalars, by what their key wants. What comes out of a variable or stands in quotes is text first, and read the same way.
extension Reading {
    /// As written: `restart: no` is `no`.
    mutating func text(_ value: Value) -> String? {
        if let text = value.text { return text }
        _ = wrong(value, "a string")
        return nil
    }

    mutating func flag(_ value: Value) -> Bool? {
        switch value.text?.lowercased() {
        case "true", "yes", "on", "y": return true
        case "false", "no", "off", "n": return false
        default:
            _ = wrong(value, "true or false")
            return nil
        }
    }

    mutating func integer(_ value: Value) -> Int? {
        let integer: Int? =
            switch value.content {
            case .plain(let text): PlainScalar.integer(text)
            case .text(let text): Int(text)
            default: nil
            }
        if integer == nil { _ = wrong(value, "an integer") }
        return integer
    }

    mutating func number(_ value: Value) -> Double? {
        let number = value.text.flatMap { Double($0) }.flatMap { $0.isFinite ? $0 : nil }
        if number == nil { _ = wrong(value, "a number") }
        return number
    }

    mutating func bytes(_ value: Value) -> Int? {
        // -1 is not a limit.
        if value.text == "-1" { return -1 }
        guard let text = value.text else {
            _ = wrong(value, "a size")
            return nil
        }
        if let bytes = SizeText.bytes(text) { return bytes }
        let unit =
            text.lowercased().hasSuffix("i")
            ? "use `\(text)b` or `\(text.dropLast())`" : "use a size such as 512m or 2g"
        _ = wrong(value, "a size", hint: unit)
        return nil
    }

    mutating func duration(_ value: Value) -> Duration? {
        if let duration = value.text.flatMap(DurationText.read) { return duration }
        let isNumber = value.text.flatMap { Double($0) } != nil
        _ = wrong(
            value, "a duration",
            hint: isNumber ? "add a unit, such as \(value.text ?? "")s" : "use a duration such as 1m30s")
        return nil
    }

    /// `0440`, `"0440"` and `0o440` are octal. Without the zero it is a decimal number, which nobody means.
    mutating func mode(_ value: Value) -> Int? {
        var mode: Int?
        switch value.content {
        case .plain(let text):
            mode = PlainScalar.integer(text)
            if let mode, !text.hasPrefix("0"), let meant = Int(text, radix: 8), meant != mode {
                findings.note(
                    .doubtful,
                    "\(text) is read as decimal, which is file mode 0\(String(mode, radix: 8)); use 0\(text) for an "
                        + "octal mode",
                    key: trail, at: value.place)
            }
        case .text(let text): mode = Int(text.hasPrefix("0o") ? String(text.dropFirst(2)) : text, radix: 8)
        default: break
        }
        guard let mode, (0...0o7777).contains(mode) else {
            _ = wrong(value, "a file mode", hint: "use an octal mode such as 0440")
            return nil
        }
        return mode
    }

    /// Paths that are ones only together with another key: the source of a bind mount, and that of a volume which is one.
    func located(_ value: Value) -> Value {
        var value = value
        if value["type"]?.text == "bind", let source = value["source"]?.text, !source.isEmpty {
            value[key: "source"]?.content = .text(absolute(source))
        } else if let options = value["driver_opts"], options["o"]?.text == "bind", let device = options["device"]?.text
        {
            value[key: "driver_opts"]?[key: "device"]?.content = .text(absolute(device))
        }
        return value
    }

    func absolute(_ path: String) -> String { PathText.absolute(path, from: directory, home: home) }

    /// A directory with a Dockerfile, or the address of one.
    func context(_ text: String) -> String {
        let isAddress =
            text.contains("://") || ["git@", "github.com/", "service:", "target:"].contains(where: text.hasPrefix)
        return isAddress ? text : absolute(text)
    }
}
