// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model
internal import Parse
internal import YAMLOutput

/// Turns a template into an ordinary Compose file that needs no other file and contains no secret value.
struct TemplateConversion {
    /// Coolify and Portainer never give up on a container that migrates its data, so templates allow no time for that.
    private static let startPeriodSeconds: Int = 240

    private let template: TemplateView
    private let document: TemplateDocument
    private let values: TemplateValues
    private let repository: StackFiles?
    private let isUpdate: Bool
    private var mounts: TemplateMounts
    private var notes: [String] = []

    static func project(of instance: TemplateInstance, using random: inout some RandomNumberGenerator)
        throws -> TemplateProject
    {
        let template: TemplateView = instance.template
        let path: String = template.repository?.path ?? "\(template.name).yaml"
        let repository: StackFiles? = instance.folder.map { StackFiles(folder: $0, composeFile: path) }
        guard let text: String = try template.compose ?? repository?.text(of: PathText.name(of: path)),
            var document: TemplateDocument = try TemplateDocument(text, file: path)
        else {
            throw Problem(
                .invalidSpec, "template `\(template.name)` has no Compose file at \(Validation.shown(path))",
                hint: "run `hivemind template source update \(template.source)`")
        }
        for index in document.services.indices {
            try inlineEnvironmentFiles(of: &document.services[index], template, repository)
        }
        var conversion: TemplateConversion = TemplateConversion(
            template: template, document: document,
            values: try TemplateValues(instance, document, using: &random), repository: repository,
            isUpdate: !instance.deployed.isEmpty, mounts: TemplateMounts(document.services, repository: repository))
        return try conversion.run()
    }

    private mutating func run() throws -> TemplateProject {
        var services: [String: JSONValue] = [:]
        let deployed: [TemplateDocument.Service] = document.services.filter { $0.keys["profiles"] == nil }
        let choices: [String: TemplateChoices] = values.choices(of: deployed.map { ($0.name, dependencies(of: $0)) })
        for service in document.services {
            services[service.name] = .object(try convert(service, storing: choices[service.name]))
        }
        if isUpdate, !mounts.writableTargets.isEmpty {
            let paths: String = mounts.writableTargets.sorted().prefix(10).joined(separator: ", ")
            notes.append("a file that the app has changed is kept, and does not get the template's content: \(paths)")
        }
        var top: [String: JSONValue] = try document.sections.mapValues { try $0.mapTexts(values.expand) }
        var volumes: [String: JSONValue] = top["volumes"]?.fields ?? [:]
        for name in mounts.volumes where volumes[name] == nil { volumes[name] = [:] }
        // Coolify gives each app its own volumes, whatever their names.
        if template.format == .coolify {
            volumes = volumes.mapValues { $0["external"] == true ? $0 : $0.without("name") }
        }
        var configs: [String: JSONValue] = mounts.configs
        for (key, entry) in top["configs"]?.fields ?? [:] {
            let text: String? = try entry["file"]?.text.flatMap { try repository?.text(of: $0) }
            configs[key] = text.map { ["content": .text($0)] } ?? entry
        }
        var (secrets, variables): ([String: JSONValue], [String: Secret]) = (top["secrets"]?.fields ?? [:], [:])
        var names: [String: JSONValue] = top[RouteMapping.key]?["secrets"]?.fields ?? [:]
        for (key, entry) in secrets.sorted(on: \.key) {
            let variable: String? = entry["environment"]?.text
            if let stored: TemplateValues.StoredSecret = variable.flatMap({ values.secrets[$0] }) {
                secrets[key] = ["external": true, "name": .text(stored.name)]
                continue
            }
            let text: String? =
                try variable.flatMap(values.value) ?? entry["file"]?.text.flatMap { try repository?.text(of: $0) }
            guard let text, !text.containsBytes(TemplateValues.markerStart) else { continue }
            let name: String = "SECRET_\(StableHash.short(key))"
            (secrets[key], variables[name]) = (["environment": .text(name)], Secret(text))
        }
        for (variable, stored) in values.secrets {
            var entry: [String: JSONValue] = ["environment": .text(variable)]
            if stored.isGenerated { entry[RouteMapping.key] = [FileSources.onceKey: true] }
            (secrets[variable], names[variable], variables[variable]) = (
                .object(entry), .text(stored.name), stored.value
            )
        }
        var extra: [String: JSONValue] = top[RouteMapping.key]?.fields ?? [:]
        if !names.isEmpty { extra["secrets"] = .object(names) }
        let sections: [String: [String: JSONValue]] = [
            "services": services, "volumes": volumes, "configs": configs, "secrets": secrets, RouteMapping.key: extra,
        ]
        for (key, section) in sections { top[key] = section.isEmpty ? .none : .object(section) }
        for (key, section) in top where key != "services" { try rejectSecrets(in: section, "`\(key)`") }
        if template.withdrawn == true { notes.append("the author has withdrawn this template, so it may not work") }
        if values.addresses.routes.contains(where: { $0.host == nil }) {
            notes.append("without a domain the app gets no route, and its links work only inside the cluster")
        }
        if values.addresses.routes.isEmpty, let domain: String = values.domain {
            notes.append("the template names no port, so \(domain) gets no route; add one with `hivemind route create`")
        }
        let file: JSONValue = JSONValue.object(top).mapTexts { $0.replacingBytes("$", with: "$$") }
        return TemplateProject(compose: try file.yamlText(), secrets: variables, notes: notes)
    }

    private mutating func convert(_ service: TemplateDocument.Service, storing choices: TemplateChoices?) throws
        -> [String: JSONValue]
    {
        var keys: [String: JSONValue] = [:]
        for (key, value) in service.keys {
            keys[key] =
                try key == "volumes" && value.array != nil
                ? .array(value.entries.map(expand(mount:))) : value.mapTexts(values.expand)
        }
        let scripts: [String] =
            try mounts.adapt(&keys) + ["command", "entrypoint", "healthcheck"].flatMap { keys[$0]?.texts ?? [] }
        allowSlowStart(&keys)
        leaveOutWebPorts(&keys, of: service.name)
        if template.format == .coolify { applyCoolifyDefaults(to: &keys, of: service.name) }
        var environment: [String: String] = [:]
        for entry in service.environment {
            let isOpen: Bool =
                entry.value == nil
                || template.format == .coolify && TemplateAddresses.declares(entry) && entry.value?.first != "$"
            environment[entry.name] = isOpen ? values.value(of: entry.name) : try values.expand(entry.value ?? "")
        }
        var words: Set<String> = reachable(from: service)
        // Coolify gives every container all variables. Here a script gets those that it names.
        if template.format == .coolify {
            words.formUnion(TemplateDocument.words(in: scripts))
            for word in words where word.hasBytePrefix("SERVICE_") {
                environment[word] = environment[word] ?? values.addresses.value(of: word)
            }
            for name in template.variables.map(\.name) where words.contains(name) && environment[name] == nil {
                guard scripts.contains(where: { $0.containsBytes("$\(name)") || $0.containsBytes("${\(name)") })
                else { continue }
                environment[name] = values.value(of: name)
            }
        }
        var extra: [String: JSONValue] = keys[RouteMapping.key]?.fields ?? [:]
        try moveSecrets(named: words, of: service.name, &keys, &environment, &extra)
        if !environment.isEmpty { keys["environment"] = .object(environment.mapValues { .text($0) }) }
        keys["labels"] = labels(keys["labels"], of: service, storing: choices)
        let routes: [JSONValue] = values.addresses.routes.compactMap { route in
            guard route.service == service.name, let host: String = route.host else { return nil }
            var entry: [String: JSONValue] = ["domain": .text(host + route.path)]
            entry["port"] = route.port.map { .integer(Int64($0)) }
            return .object(entry)
        }
        if !routes.isEmpty { extra["routes"] = .array(routes + (extra["routes"].map { $0.array ?? [$0] } ?? [])) }
        if !extra.isEmpty { keys[RouteMapping.key] = .object(extra) }
        for (key, value) in keys { try rejectSecrets(in: value, "`\(key)` of service `\(service.name)`") }
        return keys
    }

    /// The service's words, and the variables of the files that it gets as secrets.
    private func reachable(from service: TemplateDocument.Service) -> Set<String> {
        let sources: [String] = (service.keys["secrets"]?.entries ?? []).compactMap { ($0["source"] ?? $0).text }
        return service.words.union(sources.compactMap { document.sections["secrets"]?[$0]?["environment"]?.text })
    }

    /// The words that it can reach, and those of its configs.
    private func dependencies(of service: TemplateDocument.Service) -> Set<String> {
        let sources: [String] = (service.keys["configs"]?.entries ?? []).compactMap { ($0["source"] ?? $0).text }
        let texts: [String] = sources.flatMap { document.sections["configs"]?[$0]?.texts ?? [] }
        return reachable(from: service).union(TemplateDocument.words(in: texts))
    }

    /// Without a `test`, the start period applies to the image's health check.
    private func allowSlowStart(_ keys: inout [String: JSONValue]) {
        var check: [String: JSONValue] = keys["healthcheck"]?.fields ?? [:]
        let own: Int64 = check["start_period"]?.text.flatMap { try? DurationParser.milliseconds($0, flag: "") } ?? 0
        guard values.startPeriodSeconds != nil || own < Self.startPeriodSeconds * 1_000 else { return }
        check["start_period"] = .text("\(values.startPeriodSeconds ?? Self.startPeriodSeconds)s")
        keys["healthcheck"] = .object(check)
    }

    /// The proxy needs these ports for the app's routes, and the user cannot remove them from a template.
    private mutating func leaveOutWebPorts(_ keys: inout [String: JSONValue], of service: String) {
        guard values.addresses.routes.contains(where: { $0.host != nil }), let ports = keys["ports"]?.array else {
            return
        }
        var kept: [JSONValue] = []
        for entry in ports {
            let published: String? = entry["published"]?.scalar ?? entry.text?.splitBytes(at: ":").dropLast().last
            let isUDP: Bool = entry["protocol"] == "udp" || entry.text?.hasByteSuffix("/udp") == true
            if let published, ["80", "443"].contains(published), !isUDP {
                notes.append("service `\(service)` does not publish port \(published), because routes need that port")
            } else {
                kept.append(entry)
            }
        }
        keys["ports"] = .array(kept)
    }

    private func expand(mount: JSONValue) throws -> JSONValue {
        let expanded: JSONValue = try mount.without("content").mapTexts(values.expand)
        guard let content: JSONValue = mount["content"], content != .null else { return expanded }
        return .object(expanded.fields.merging(["content": content]) { $1 })
    }

    private func applyCoolifyDefaults(to keys: inout [String: JSONValue], of name: String) {
        let isAwaited: Bool = document.services.contains {
            $0.keys["depends_on"]?[name]?["condition"] == "service_completed_successfully"
        }
        // Such a service is usually a setup step, which must not start again after its work.
        let mayEnd: Bool = keys.removeValue(forKey: "exclude_from_hc")?.scalar == "true"
        let isNeeded: Bool =
            values.addresses.routes.contains { $0.service == name }
            || document.services.contains { $0.keys["depends_on"]?[name]?["condition"] == "service_healthy" }
        // Its health must not decide about the release.
        if mayEnd, !isNeeded { keys["healthcheck"] = ["disable": true] }
        if keys["restart"] == false { keys["restart"] = "no" }
        keys["restart"] = keys["restart"] ?? (isAwaited || mayEnd ? "on-failure" : "unless-stopped")
        // Coolify replaces it, so no template relies on it.
        keys["container_name"] = nil
    }

    /// Gives the service its secrets as environment variables, and lets the node put them into texts.
    private func moveSecrets(
        named words: Set<String>, of service: String, _ keys: inout [String: JSONValue],
        _ environment: inout [String: String], _ extra: inout [String: JSONValue]
    ) throws {
        // A shell's parser would reject the brackets of `$(NAME)`.
        for key in ["command", "entrypoint"] {
            guard let text: String = keys[key]?.text, text.containsBytes(TemplateValues.markerStart) else { continue }
            guard let words: [String] = try? CommandText.split(text).words else {
                throw Problem(.invalidSpec, "the `\(key)` of service `\(service)` has an open quote or a bracket")
            }
            keys[key] = .array(words.map { .text($0) })
        }
        var given: [String: JSONValue] = extra[SecretVariableMapping.variablesKey]?.fields ?? [:]
        var expanded: [JSONValue] = extra[SecretVariableMapping.expandKey]?.entries ?? []
        for variable in values.secrets.keys.sorted() {
            let marker: String = TemplateValues.marker(variable)
            let holders: [String] = environment.filter { $0.value == marker }.map(\.key)
            for name in holders { (given[name], environment[name]) = (.text(variable), nil) }
            // The service may set a variable of this name to something else.
            let isFree: Bool = environment[variable] == nil && [nil, variable].contains(given[variable]?.text)
            let own: String = isFree ? variable : "\(variable)_SECRET"
            var isEmbedded: Bool = false
            func replace(_ text: String) -> String {
                isEmbedded = isEmbedded || text.containsBytes(marker)
                return text.replacingBytes(marker, with: "$(\(own))")
            }
            environment = environment.mapValues(replace)
            for key in TemplateVariables.secretKeys { keys[key] = keys[key]?.mapTexts(replace) }
            if isEmbedded { expanded.append(.text(own)) }
            // A script may read it from the environment.
            if isEmbedded || isFree && words.contains(variable) { given[own] = .text(variable) }
        }
        if !given.isEmpty { extra[SecretVariableMapping.variablesKey] = .object(given) }
        if !expanded.isEmpty { extra[SecretVariableMapping.expandKey] = .array(expanded) }
    }

    private mutating func labels(
        _ written: JSONValue?, of service: TemplateDocument.Service, storing choices: TemplateChoices?
    )
        -> JSONValue
    {
        var labels: [String: JSONValue] = written?.fields ?? [:]
        for text in (written?.entries ?? []).compactMap(\.scalar) {
            let name: Substring = text.prefix { $0 != "=" }
            labels[String(name)] = .text(String(text.dropFirst(name.count + 1)))
        }
        for (name, value) in labels.sorted(on: \.key)
        where "\(name)\(value.text ?? "")".containsBytes(TemplateValues.markerStart) {
            notes.append("a label of service `\(service.name)` is left out, because it would show a secret")
            labels[name] = nil
        }
        labels = labels.filter { !$0.key.hasBytePrefix(TemplateInstance.label) }
        labels[TemplateInstance.label] = .text(template.name)
        for (name, value) in choices?.labels ?? [:] { labels[name] = .text(value) }
        return .object(labels)
    }

    private func rejectSecrets(in value: JSONValue, _ place: String) throws(Problem) {
        for text in value.texts where text.containsBytes(TemplateValues.markerStart) {
            let variable: String? = values.secrets.keys.sorted().first { text.containsBytes(TemplateValues.marker($0)) }
            throw Problem(
                .invalidSpec, "\(place) would show the secret value of `\(variable ?? "a variable")`",
                hint: "a template can use a secret in environment, command, entrypoint, healthcheck and secrets")
        }
    }

    /// Coolify writes the variables to `.env`, and Portainer to `stack.env`. Other files come from the repository.
    private static func inlineEnvironmentFiles(
        of service: inout TemplateDocument.Service, _ template: TemplateView, _ repository: StackFiles?
    ) throws {
        guard let listed: JSONValue = service.keys.removeValue(forKey: "env_file") else { return }
        var entries: [(name: String, value: String?)] = []
        for file in listed.array ?? [listed] {
            let path: String = (file["path"] ?? file).text ?? ""
            if let text: String = try repository?.text(of: path) {
                entries += try EnvironmentFile.variables(text, name: path) { _ in nil }
                    .map { ($0, $1.replacingBytes("$", with: "$$")) }
            } else if !["stack.env", ".env"].contains(PathText.name(of: path)), file["required"] != false {
                throw Problem(.invalidSpec, "the template lacks the env_file \(Validation.shown(path))")
            }
            if ["stack.env", ".env"].contains(PathText.name(of: path)) {
                entries += template.variables.map { ($0.name, nil) }
            }
        }
        service.environment = entries + service.environment
    }
}
