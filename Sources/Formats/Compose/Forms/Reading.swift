// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Gives the values of one file the long form that `Schema` names, and says what does not fit.
///
/// Functions that call each other are not inlined, here and where else values are walked through: the optimizer would unfold the
/// recursion for a minute, and nothing would be quicker.
struct Reading {
    /// Where relative paths begin.
    let directory: String
    /// For `~`.
    let home: String?
    var trail = Trail()
    var findings = Findings()
    /// Ranges are opened up: the ports of all services together.
    var ports = 0

    /// - Returns: nil after a fault that was noted.
    @inline(never) mutating func read(_ value: Value, as shape: Shape) -> Value? {
        // Null changes nothing in a later file. Whether a key may do without a value shows when all files are read.
        if value.isNull || value.tag == .reset { return value }
        // Short forms were understood before.
        if value.bool != nil || value.integer != nil { return value }
        switch shape {
        case .anything: return resolved(value)
        case .text: return value.text == nil ? wrong(value, "a string") : value
        case .flag: return flag(value).map { changed(value, .bool($0)) }
        case .integer: return integer(value).map { changed(value, .integer($0)) }
        case .count: return value.text?.lowercased() == "all" ? changed(value, .integer(-1)) : read(value, as: .integer)
        case .number: return number(value).map { changed(value, .number($0)) }
        case .bytes: return bytes(value).map { changed(value, .text(String($0))) }
        case .duration: return duration(value).map { changed(value, .text(DurationText.write($0))) }
        case .mode: return mode(value).map { changed(value, .text("0" + String($0, radix: 8))) }
        case .path: return text(value).map { changed(value, .text(absolute($0))) }
        case .context: return text(value).map { changed(value, .text(context($0))) }
        case .list(let shape, let sameness): return list(value, of: shape, sameness)
        case .oneOrMore(let shape, let sameness):
            guard value.text != nil else { return list(value, of: shape, sameness) }
            return read(Value(value.content, at: value.place), as: shape).map { changed(value, .list([$0])) }
        case .map(let shape): return map(value) { $0.read($1, as: shape) }
        case .keys(let keys), .driven(let keys):
            return fields(value, keys).map { keys === Schema.volume ? located($0) : $0 }
        case .short(let keys, let form):
            if value.text == nil { return fields(value, keys).map(located) }
            guard let text = text(value), let fields = short(form, text, at: value.place) else { return nil }
            return read(changed(value, .map(fields)), as: .keys(keys)).map(located)
        case .names(let shape, let entry): return names(value, shape, entry)
        case .pairs(let keepsNull): return pairs(value, keepsNull: keepsNull)
        case .contexts: return pairs(value, keepsNull: false).flatMap { map($0) { $0.read($1, as: .context) } }
        case .command: return command(value)
        case .test:
            guard value.text != nil else { return list(value, of: .text, nil) }
            return text(value).map {
                changed(value, .list(["CMD-SHELL", $0].map { Value(.text($0), at: value.place) }))
            }
        case .ports: return ports(value)
        case .hosts: return hosts(value)
        case .limit: return value.text != nil ? read(value, as: .integer) : fields(value, Schema.limit)
        case .gpus:
            guard value.text != nil else { return list(value, of: .keys(Schema.deviceRequest), .equal) }
            guard value.text == "all" else { return wrong(value, "`all` or a list of devices") }
            let all = Value(.map(Mapping([("count", Value(.integer(-1), at: value.place))])), at: value.place)
            return changed(value, .list([all]))
        case .external:
            guard let old = value.map else { return read(value, as: .flag) }
            return old["name"]?.text.map { changed(value, .text($0)) } ?? changed(value, .bool(true))
        }
    }

    func changed(_ value: Value, _ content: Value.Content) -> Value { Value(content, at: value.place, tag: value.tag) }

    @inline(never) mutating func wrong(_ value: Value, _ wanted: String, hint: String? = nil) -> Value? {
        let found: String =
            switch value.content {
            case .null: "nothing"
            case .list: "a list"
            case .map: "a map"
            default: "`\((PlainScalar.text(value.content) ?? "").prefix(60))`"
            }
        findings.fail(.wrongType, "expected \(wanted), got \(found)", key: trail, at: value.place, hint: hint)
        return nil
    }

    // MARK: Lists and maps

    @inline(never) mutating func list(_ value: Value, of shape: Shape, _ sameness: Sameness?) -> Value? {
        guard let list = value.list else {
            _ = wrong(value, "a list", hint: "put `- ` before each entry")
            return nil
        }
        var entries: [Value] = []
        entries.reserveCapacity(list.count)
        for (index, entry) in list.enumerated() {
            trail.enter(index)
            defer { trail.leave() }
            if entry.isNull {
                findings.fail(.wrongType, "the entry is empty", key: trail, at: entry.place, hint: "remove the `-`")
            } else if let entry = read(entry, as: shape) {
                entries.append(entry)
            }
        }
        return changed(value, .list(sameness?.unique(entries) ?? entries))
    }

    @inline(never) mutating func map(_ value: Value, _ read: (inout Reading, Value) -> Value?) -> Value? {
        guard let map = value.map else { return wrong(value, "a map", hint: "add indented `name: …` entries") }
        var result = Mapping()
        for (name, value) in map.entries {
            trail.enter(name)
            defer { trail.leave() }
            if let value = read(&self, value) { result[name] = value }
        }
        return changed(value, .map(result))
    }

    @inline(never) private mutating func fields(_ value: Value, _ keys: Keys) -> Value? {
        guard let map = value.map else {
            return wrong(
                value, "a map", hint: "add indented `key: value` entries; valid keys include \(Self.some(of: keys))")
        }
        var result = Mapping()
        for (name, value) in map.entries {
            trail.enter(name)
            defer { trail.leave() }
            if let field = keys[name] {
                if let value = read(value, as: field.shape) { result[name] = value }
            } else if name.hasPrefix("x-") {
                // Below, nobody looks at them, and they may hold anything.
                let isOwn: Bool = (keys === Schema.volume || keys === Schema.secret) && name == "x-hivemind"
                if trail.steps.count == 1 || trail.steps.count == 3 && trail.service != nil || isOwn {
                    result[name] = resolved(value)
                }
            } else {
                let hint = UnknownKey.hint(name, value, in: keys, isTop: trail.steps.count == 1)
                findings.fail(.unknownKey, "unknown key", key: trail, at: value.place, hint: hint)
            }
        }
        return changed(value, .map(result))
    }

    private static func some(of keys: Keys) -> String { keys.fields.prefix(6).map(\.name).joined(separator: ", ") }

    private mutating func names(_ value: Value, _ shape: Shape, _ entry: Value.Content) -> Value? {
        guard let list = value.list else { return map(value) { $0.read($1, as: shape) } }
        var result = Mapping()
        for name in list {
            guard let text = text(name) else { continue }
            result[text] = Value(entry, at: name.place)
        }
        return changed(value, .map(result))
    }

    private mutating func pairs(_ value: Value, keepsNull: Bool) -> Value? {
        let empty = keepsNull ? Value.Content.null : .text("")
        if value.list == nil {
            return map(value) { reading, value in
                if value.tag == .reset { return value }
                if value.isNull { return Value(empty, at: value.place) }
                if case .text = value.content { return value }
                guard let text = PlainScalar.text(value.content) else { return reading.wrong(value, "a string") }
                // Without the number: it may be a password.
                if let written = value.text, text != written, text != written.lowercased() {
                    reading.findings.note(
                        .doubtful, "the unquoted value is read as a number, which changes its text; put it in quotes",
                        key: reading.trail, at: value.place)
                }
                return Value(.text(text), at: value.place)
            }
        }
        var result = Mapping()
        for entry in value.list ?? [] {
            guard let text = text(entry) else { continue }
            let parts = text.parts(between: "=", maxSplits: 1)
            result[String(parts[0])] = Value(parts.count > 1 ? .text(String(parts[1])) : empty, at: entry.place)
        }
        return changed(value, .map(result))
    }

    /// Values that no table knows, with what stands without quotes decided as YAML does.
    @inline(never) private func resolved(_ value: Value) -> Value {
        switch value.content {
        case .plain(let text): changed(value, PlainScalar.resolve(text))
        case .list(let list): changed(value, .list(list.map(resolved)))
        case .map(let map): changed(value, .map(map.compactMapValues { resolved($0.value) }))
        default: value
        }
    }
}
