// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FeatureAPI
internal import Model
internal import YAMLOutput

/// An entry of a file in Portainer's template formats 2 and 3: a container, or a stack in a git repository.
struct PortainerEntry: Sendable {
    let entry: JSONValue

    var name: String {
        ObjectName.make([entry["name"], entry["title"]].compactMap { $0?.text }.first { !$0.isEmpty } ?? "")
    }

    /// - Parameter name: unique in its source.
    func template(named name: String) throws -> TemplateView {
        guard entry["platform"] != "windows" else { throw Problem(.invalidSpec, "it needs Windows") }
        var template: TemplateView = TemplateView(name: name, format: .portainer)
        template.title = entry["title"]?.text ?? name
        template.description = entry["description"]?.text ?? ""
        template.categories = (entry["categories"]?.entries ?? []).compactMap(\.text)
        template.note = entry["note"]?.text.map(Self.withoutTags)
        template.variables = (entry["env"]?.entries ?? []).compactMap(Self.variable)
        if Double(entry["type"]?.scalar ?? "1") == 1, let image: String = entry["image"]?.text {
            template.compose = try compose(image: image, service: name, template.variables).yamlText()
            return template
        }
        guard let url: String = entry["repository"]?["url"]?.text,
            let path: String = entry["repository"]?["stackfile"]?.text
        else { throw Problem(.invalidSpec, "it has neither an image nor a git repository") }
        template.repository = TemplateView.Repository(url: url, path: path)
        return template
    }

    private func compose(image: String, service name: String, _ variables: [TemplateView.Variable]) -> JSONValue {
        var service: [String: JSONValue] = [:]
        let registry: String = entry["registry"]?.text.map { $0.isEmpty ? "" : "\($0)/" } ?? ""
        service["image"] = .text(image.hasBytePrefix(registry) ? image : registry + image)
        service["restart"] = entry["restart_policy"]?.text.flatMap { $0.isEmpty ? nil : .text($0) } ?? "always"
        for (key, own) in ["command": "command", "hostname": "hostname", "ports": "ports", "hosts": "extra_hosts"] {
            if let value: JSONValue = entry[key], value != "", value != .null { service[own] = value }
        }
        // Docker reads `:80` as `80`, and Compose does not.
        service["ports"] = service["ports"]?.mapTexts { String($0.trimmingPrefix(":")) }
        if entry["privileged"] == true { service["privileged"] = true }
        if entry["interactive"] == true { (service["tty"], service["stdin_open"]) = (true, true) }
        if let network: String = entry["network"]?.text, ["host", "none"].contains(network) {
            (service["network_mode"], service["ports"]) = (.text(network), .none)
        }
        let labels: [(String, JSONValue)] = (entry["labels"]?.entries ?? []).compactMap { label in
            label["name"]?.text.map { ($0, .text(label["value"]?.scalar ?? "")) }
        }
        if !labels.isEmpty { service["labels"] = .object(Dictionary(labels) { $1 }) }
        let mounts: [JSONValue] = (entry["volumes"]?.entries ?? []).compactMap { volume in
            guard let target: String = (volume["container"] ?? volume).text else { return nil }
            let source: String = volume["bind"]?.text.flatMap { $0.isEmpty ? nil : $0 } ?? ObjectName.make(target)
            return .text("\(source):\(target)\(volume["readonly"] == true ? ":ro" : "")")
        }
        if !mounts.isEmpty { service["volumes"] = .array(mounts) }
        service = service.mapValues { $0.mapTexts { $0.replacingBytes("$", with: "$$") } }
        var environment: [String: JSONValue] = [:]
        for setting in entry["env"]?.entries ?? [] {
            guard let key: String = setting["name"]?.text else { continue }
            // A name with a dot or a dash cannot be a variable of a Compose file, so it keeps its default.
            let fixed: String = (setting["default"]?.scalar ?? "").replacingBytes("$", with: "$$")
            environment[key] = variables.contains { $0.name == key } ? JSONValue.null : .text(fixed)
        }
        if !environment.isEmpty { service["environment"] = .object(environment) }
        return ["services": [name: .object(service)]]
    }

    private static func variable(_ setting: JSONValue) -> TemplateView.Variable? {
        guard let name: String = setting["name"]?.text, let first: Character = name.first, !first.isNumber,
            name.utf8.allSatisfy(TemplateDocument.isNameByte)
        else { return nil }
        var variable: TemplateView.Variable = TemplateView.Variable(name: name)
        (variable.label, variable.description) = (setting["label"]?.text, setting["description"]?.text)
        variable.default = (setting["default"] ?? setting["set"])?.scalar
        let choices: [JSONValue] = (setting["select"]?.entries ?? []).filter { $0["value"]?.scalar != nil }
        guard let chosen: JSONValue = choices.first(where: { $0["default"] == true }) ?? choices.first else {
            return variable
        }
        variable.default =
            chosen["default"] == true ? chosen["value"]?.scalar : variable.default ?? chosen["value"]?.scalar
        variable.options = choices.map { choice in
            let value: String = choice["value"]?.scalar ?? ""
            return TemplateView.Variable.Option(text: choice["text"]?.scalar ?? value, value: value)
        }
        return variable
    }

    /// Portainer shows a note as HTML.
    private static func withoutTags(_ text: String) -> String {
        var (plain, isInTag): (String, Bool) = ("", false)
        for character in text {
            if character == "<" { isInTag = true }
            if !isInTag { plain.append(character) } else if character == ">" { plain.append(" ") }
            if character == ">" { isInTag = false }
        }
        return plain.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}
