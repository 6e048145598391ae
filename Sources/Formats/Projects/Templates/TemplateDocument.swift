// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import Compose
internal import Idioms
internal import Model

/// The Compose file of a template, before its variables are replaced.
struct TemplateDocument: Sendable {
    struct Service: Sendable {
        var name: String
        /// All keys but `environment`.
        var keys: [String: JSONValue]
        /// In the order of the file. The value is nil for a name that stands alone.
        var environment: [(name: String, value: String?)] = []

        /// The texts in which variables are replaced. Coolify writes the `content` of a mount as it is.
        var texts: [(key: String, text: String)] {
            var all: [(key: String, text: String)] = environment.map { name, value in
                ("environment", value ?? (name.utf8.allSatisfy(TemplateDocument.isNameByte) ? "${\(name)}" : ""))
            }
            for (key, value) in keys.sorted(on: \.key) {
                let parts: [JSONValue] = key == "volumes" ? value.entries.map { $0.without("content") } : [value]
                all += parts.flatMap(\.texts).map { (key, $0) }
            }
            return all
        }

        /// All that may be the name of a variable, also in scripts, which read them from their environment.
        var words: Set<String> {
            TemplateDocument.words(in: environment.map { $0.value ?? $0.name } + keys.values.flatMap(\.texts))
        }
    }

    /// In the order of the file.
    var services: [Service] = []
    /// The other top-level keys, without those that only hold anchors.
    var sections: [String: JSONValue] = [:]

    /// Nil for YAML without `services`.
    init?(_ text: String, file: String) throws(Problem) {
        let root: Value?
        do { root = try TemplateSyntax.read(text, file: file) } catch {
            throw Problem(.invalidSpec, error.description)
        }
        guard let top: Mapping = root?.map, let list: Mapping = top["services"]?.map, !list.isEmpty else { return nil }
        for (key, value) in top.entries where !["services", "name", "version"].contains(key) {
            if !key.hasBytePrefix("x-") || key == RouteMapping.key { sections[key] = Self.json(value) }
        }
        // The deploy has no environment from which Compose could read such a config.
        if case .object(var configs)? = sections["configs"] {
            for (key, config) in configs {
                if let name: String = config["environment"]?.text { configs[key] = ["content": .text("${\(name)}")] }
            }
            sections["configs"] = .object(configs)
        }
        for (name, value) in list.entries {
            guard case .object(var keys) = Self.json(value) else {
                throw Problem(.invalidSpec, "\(value.place): service \(Validation.shown(name)) is not a map")
            }
            keys["environment"] = nil
            if let merged: Mapping = value["volumes"]?.map {
                keys["volumes"] = .array(merged.entries.map { Self.json($0.value) })
            }
            services.append(
                Service(name: name, keys: keys, environment: try Self.environment(value["environment"])))
        }
    }

    static func words(in texts: [String]) -> Set<String> {
        var words: Set<String> = []
        for text in texts {
            for word in text.utf8.split(whereSeparator: { !isNameByte($0) }) {
                words.insert(String(utf8: word))
            }
        }
        return words
    }

    static func isNameByte(_ byte: UInt8) -> Bool {
        byte == 95 || (48...57).contains(byte) || (97...122).contains(byte | 0x20)
    }

    private static func environment(_ value: Value?) throws(Problem) -> [(name: String, value: String?)] {
        guard let value, !value.isNull else { return [] }
        let invalid: Problem = Problem(.invalidSpec, "\(value.place): `environment` must have entries NAME=VALUE")
        let listed: [Mapping.Entry]? = value.list?.map { (key: TemplateSyntax.mergedPrefix, value: $0) }
        guard let entries: [Mapping.Entry] = listed ?? value.map?.entries else { throw invalid }
        var (merged, own): ([(name: String, value: String?)], [(name: String, value: String?)]) = ([], [])
        for (key, entry) in entries {
            let text: String? = json(entry).scalar
            guard text != nil || entry.isNull else { throw invalid }
            guard key.hasBytePrefix(TemplateSyntax.mergedPrefix) else {
                own.append((key, text))
                continue
            }
            guard let text else { continue }
            let name: String = String(utf8: text.utf8.prefix { $0 != UInt8(ascii: "=") })
            let rest: String = String(utf8: text.utf8.dropFirst(name.utf8.count + 1))
            merged.append((name, name.utf8.count == text.utf8.count ? nil : rest))
        }
        return merged + own
    }

    private static func json(_ value: Value) -> JSONValue {
        switch value.content {
        case .null: .null
        case .bool(let flag): .bool(flag)
        case .integer(let number): .integer(Int64(number))
        case .number(let number): number.isFinite ? .real(number) : .text("\(number)")
        case .text(let text), .plain(let text): .text(text)
        case .list(let list): .array(list.map(json))
        case .map(let map): .object(Dictionary(map.entries.map { ($0.key, json($0.value)) }) { $1 })
        }
    }
}

extension JSONValue {
    /// The text of a string, a number or a boolean.
    var scalar: String? {
        switch self {
        case .text(let text): text
        case .bool, .integer, .unsigned, .real: jsonText
        case .null, .array, .object: nil
        }
    }

    var entries: [JSONValue] { array ?? [] }
    var fields: [String: JSONValue] { if case .object(let members) = self { members } else { [:] } }

    /// All strings, at any depth.
    var texts: [String] {
        text.map { [$0] } ?? (entries + fields.sorted(on: \.key).map(\.value)).flatMap(\.texts)
    }

    func without(_ key: String) -> JSONValue { self[key] == nil ? self : .object(fields.filter { $0.key != key }) }

    package func mapTexts(_ change: (String) throws -> String) rethrows -> JSONValue {
        switch self {
        case .text(let text): .text(try change(text))
        case .array(let values): .array(try values.map { try $0.mapTexts(change) })
        case .object(let members): .object(try members.mapValues { try $0.mapTexts(change) })
        case .null, .bool, .integer, .unsigned, .real: self
        }
    }
}
