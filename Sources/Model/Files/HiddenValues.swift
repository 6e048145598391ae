// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FoundationEssentials

/// Hides what only a caller with the permission `secret` may read: the values of variables, project files, and the
/// settings into which Compose interpolates variables.
///
/// It finds an object by the keys of its JSON, so it covers every reply, event and SQL column that contains one.
package struct HiddenValues {
    package static let placeholder: String = "<redacted>"
    /// JSON without any of these texts has nothing to hide.
    package static let signs: [String] = [
        "\"stop_timeout_milliseconds\"", "\"sensitive\"", "\"container_pid\"", "\"config_digest\"", "\"field\"",
        "\"per_replica\"", "\"directory\"", composeLabel, "app update ", "(`--",
    ]
    private static let composeLabel: String = "com.docker.compose.project"
    private static let shownLabels: Set<String> = [composeLabel, "com.docker.compose.service", "app", "service"]
    private static let commandKeys: Set<String> = ["command", "entrypoint", "post_start", "pre_stop"]
    /// Backup hooks, the request that created a Docker container, and a step of an image's build.
    private static let textKeys: Set<String> = ["before", "after", "annotation", "created_by"]

    /// The values that each setting has had so far.
    private var versions: [String: [JSONValue]]?

    /// - Parameter numbersVersions: different values of a setting get different placeholders, so that a client can
    ///   tell which settings a release has changed.
    package init(numbersVersions: Bool = false) { versions = numbersVersions ? [:] : nil }

    /// - Returns: nil if the text is not JSON.
    package mutating func hide(inJSON text: String) -> String? { JSONValue(parsing: text).map { hide($0).jsonText } }

    /// - Parameter isSettings: the value is part of a service's spec, an image's settings or a rule with commands.
    package mutating func hide(_ value: JSONValue, isSettings: Bool = false) -> JSONValue {
        if let items = value.array { return .array(items.map { hide($0, isSettings: isSettings) }) }
        guard case .object(var members) = value else { return value }
        if value[Self.composeLabel]?.text != nil {
            return .object(Self.hide(labels: members, with: .text(Self.placeholder)))
        }
        let isSettings: Bool = isSettings || Self.isSettings(value)
        for (key, member) in members {
            members[key] = (isSettings ? hide(setting: key, member) : nil) ?? hide(member, isSettings: isSettings)
        }
        if value["sensitive"] == true, value["data"]?.text != nil { members["data"] = .text(Self.placeholder) }
        if value["container_pid"]?.integer != nil, let line = value["command"]?.text {
            let words: [String] = line.splitBytes(at: " ", maxSplits: 1)
            if words.count > 1 { members["command"] = .text("\(words[0]) \(Self.placeholder)") }
        }
        if value["service"] != nil, let field = value["field"]?.text, Self.isHidden(changedField: field) {
            for key in ["from", "to"] where value[key]?.text != nil { members[key] = .text(Self.placeholder) }
        }
        for key in ["hint", "fix", "command"] {
            guard let advice = members[key]?.text, Self.hide(inAdvice: advice) != advice else { continue }
            members[key] = .text(Self.hide(inAdvice: advice))
            members["actions"] = nil
        }
        return .object(members)
    }

    private static func isSettings(_ object: JSONValue) -> Bool {
        object["stop_timeout_milliseconds"]?.integer != nil || object["per_replica"]?.integer != nil
            || object["config_digest"]?.text != nil
            || object["schedule"]?.text != nil && object["directory"]?.text != nil
    }

    /// - Returns: nil for a setting that stays visible.
    private mutating func hide(setting key: String, _ value: JSONValue) -> JSONValue? {
        switch value {
        case .object(var variables) where key == "environment":
            for (name, text) in variables { variables[name] = placeholder(for: text, of: "env \(name)") }
            return .object(variables)
        case .array(let lines) where key == "environment":
            return .array(lines.map { .text("\($0.plainText.prefix { $0 != "=" })=\(Self.placeholder)") })
        case .array(let words) where Self.commandKeys.contains(key):
            // After an entrypoint, the first word is an argument too.
            return words.isEmpty ? value : [placeholder(for: value, of: key)]
        case .array(let headers) where key == "headers":
            return .array(headers.map { $0.patched(by: ["value": .text(Self.placeholder)]) })
        case .text where Self.textKeys.contains(key): return placeholder(for: value, of: key)
        // A user's label may have the name of a setting.
        case .object(let labels) where key == "labels" && labels[Self.composeLabel] == nil: return value
        default: return nil
        }
    }

    private mutating func placeholder(for value: JSONValue, of setting: String) -> JSONValue {
        guard let known: [JSONValue] = versions?[setting, default: []] else { return .text(Self.placeholder) }
        let place: Int = known.firstIndex(of: value) ?? known.count
        if place == known.count { versions?[setting] = known + [value] }
        return .text(place == 0 ? Self.placeholder : "<redacted \(place + 1)>")
    }

    /// Hides the labels of a Compose service, except those that Hivemind and Compose set.
    package static func hide<Value>(labels: [String: Value], with placeholder: Value) -> [String: Value] {
        guard labels[composeLabel] != nil else { return labels }
        var shown: [String: Value] = labels
        for name in labels.keys where !shownLabels.contains(name) && !name.hasPrefix("hivemind.") {
            shown[name] = placeholder
        }
        return shown
    }

    /// - Parameter changedField: `SpecChange.field`. Plans hide the values of variables from every caller.
    private static func isHidden(changedField: String) -> Bool {
        changedField.split { " .".contains($0) }.map(String.init).contains { word in
            commandKeys.contains(word) || textKeys.contains(word) || word == "label" || word == "headers"
        }
    }

    /// Cuts a suggested `app update` where it starts to repeat a command or a variable.
    package static func hide(inAdvice text: String) -> String {
        guard text.containsBytes("app update ") || text.containsBytes("(`--") else { return text }
        let starts: [Range<String.Index>] = ["-- ", "--env ", "--health-http "].compactMap { text.firstRange(of: $0) }
        return starts.map(\.upperBound).min().map { text[..<$0] + placeholder } ?? text
    }

    /// A command line without its arguments, for messages that every caller reads.
    package static func program(of line: String) -> String {
        let start: Substring.UTF8View = line.utf8.prefix { $0 > 32 && $0 != UInt8(ascii: "=") }
        return start.count < line.utf8.count ? String(decoding: start, as: UTF8.self) + "…" : line
    }

    /// Whether a text in the value is a placeholder.
    package static func hasPlaceholder(_ value: some Encodable) throws -> Bool {
        let json: String = String(decoding: try JSON.encode(value), as: UTF8.self)
        // A quote inside a text is escaped, so only these characters come before one that starts a text.
        return json.containsBytes("<redacted") && [":", "[", ","].contains { json.containsBytes("\($0)\"<redacted") }
    }
}
