// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Model

/// The `filters` parameter. An unknown key is an error, because clients delete the objects that a list returns.
package struct DockerFilters: Sendable {
    private static let valuesMax: Int = 256
    private var values: [String: [String]] = [:]

    /// Accepts both shapes: `{"key": ["value"]}` and `{"key": {"value": true}}`.
    package init(_ text: String?, allowed: Set<String>) throws {
        guard let text, !text.isEmpty, text != "null" else { return }
        let malformed: DockerError = DockerError(400, #"invalid filter: expected JSON such as {"label":["a=b"]}"#)
        guard case .object(let members)? = JSONValue(parsing: text) else { throw malformed }
        for (key, value) in members {
            guard allowed.contains(key) else {
                throw DockerError(
                    400, "invalid filter '\(key.prefix(100))': use \(allowed.sorted().joined(separator: ", "))")
            }
            switch value {
            case .array(let list) where list.allSatisfy({ $0.text != nil }): values[key] = value.textList
            case .object(let map) where map.values.allSatisfy({ $0 == .bool(true) || $0 == .bool(false) }):
                values[key] = map.keys.sorted()
            case .null: break
            default: throw malformed
            }
            guard self[key].count <= Self.valuesMax else {
                throw DockerError(400, "invalid filter '\(key)': it has more than \(Self.valuesMax) values")
            }
        }
    }

    package subscript(key: String) -> [String] { values[key] ?? [] }

    /// True if the key is absent, or one of its values passes.
    package func allows(_ key: String, _ passes: (String) -> Bool) -> Bool {
        self[key].isEmpty || self[key].contains(where: passes)
    }

    /// All values of `label` must hold, and none of `label!`.
    package func allows(labels: [String: String]) -> Bool {
        func holds(_ text: String) -> Bool {
            guard case (let name, let value?) = text.halves(at: "=") else { return labels[text] != nil }
            return labels[name]?.utf8.elementsEqual(value.utf8) == true
        }
        return self["label"].allSatisfy(holds) && !self["label!"].contains(where: holds)
    }

    /// The test for a key whose values are regular expressions, such as `name`. It passes everything if the key is absent.
    package func pattern(_ key: String) throws -> (String) -> Bool {
        var patterns: [LinePattern] = []
        for text in self[key] {
            if text.isEmpty { return { _ in true } }
            do { patterns.append(try LinePattern(text)) } catch {
                throw DockerError(400, "invalid filter '\(key)=\(text.prefix(100))': \(error.message)")
            }
        }
        return { text in patterns.isEmpty || patterns.contains { $0.matches(text) } }
    }

    package func flag(_ key: String) throws -> Bool? {
        let given: Set<String> = Set(self[key].map { $0.lowercased() })
        if given.isEmpty { return nil }
        if given.isSubset(of: ["true", "1"]) { return true }
        if given.isSubset(of: ["false", "0"]) { return false }
        throw DockerError(400, "invalid filter '\(key)': use true or false")
    }

    /// The earliest of its times.
    package func time(_ key: String, now: Timestamp) throws -> Timestamp? {
        try self[key].map { try DockerTime.parse($0, now: now) }.min()
    }

    package func check(_ key: String, among words: [String]) throws {
        guard let bad: String = self[key].first(where: { !words.contains($0) }) else { return }
        throw DockerError(400, "invalid filter '\(key)=\(bad.prefix(100))': use \(words.joined(separator: ", "))")
    }
}
