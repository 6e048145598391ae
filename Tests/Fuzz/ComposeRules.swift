// SPDX-License-Identifier: Apache-2.0
@testable import Compose

/// Derives rules from the schema of Compose files, so that a new key is fuzzed without a change to the grammar.
struct ComposeRules {
    private var lines: [String] = []

    static func lines() -> [String] {
        var rules: ComposeRules = ComposeRules()
        for (name, keys) in [
            ("service-key", Schema.service), ("network-key", Schema.network), ("volume-key", Schema.volume),
            ("config-key", Schema.config),
        ] {
            // Most services need their image to get past the first checks.
            let entries: [String] = keys.fields.filter { $0.name != "image" }.map { rules.entry($0) }
            _ = rules.rule(entries, named: name)
        }
        return rules.lines
    }

    private mutating func rule(_ choices: [String], named name: String? = nil) -> String {
        let name: String = name ?? "schema-\(lines.count)"
        lines.append("\(name) = \(choices.joined(separator: " | "))")
        return name
    }

    private mutating func entry(_ field: Keys.Field) -> String { "\(field.name): \(value(field.shape))," }

    private mutating func map(_ keys: Keys) -> String {
        let entries: [String] = keys.fields.map { entry($0) }
        guard entries.count <= 8 else { return "{<\(rule(entries))+>}" }
        return "{" + entries.map { "<\(rule([$0]))?>" }.joined() + "}"
    }

    private mutating func value(_ shape: Shape) -> String {
        switch shape {
        case .anything: "<flow>"
        case .text, .path, .context, .command, .test: "<setting>"
        case .flag, .external: "<bool>"
        case .integer, .count, .limit, .mode: "<int>"
        case .number: "<number>"
        case .bytes: "<size>"
        case .duration: "<duration>"
        case .list(let item, _), .oneOrMore(let item, _): "[<\(rule([value(item)])),>]"
        case .map(let item), .names(let item, _): "{<compose-name>: \(value(item))}"
        case .keys(let keys), .driven(let keys): map(keys)
        case .short(let keys, _): "<\(rule(["<short-form>", map(keys)]))>"
        case .pairs, .contexts: "[<compose-pair,>]"
        case .ports: "[<compose-port,>]"
        case .hosts: "[\"<word>:<ip>\"]"
        case .gpus: "all"
        }
    }
}
