// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model

/// The values of a template's variables in one deploy.
///
/// A secret has a marker in place of its value, so that no text of the project can contain the value.
final class TemplateValues {
    struct StoredSecret: Sendable {
        var name: String
        /// Nil keeps the content that the cluster has.
        var value: Secret?
        /// A generated value must not replace one that an earlier app of this name has left, with its data.
        var isGenerated: Bool = false
    }

    static let markerStart: String = "\u{E000}"
    private static let depthMax: Int = 20

    let addresses: TemplateAddresses
    let domain: String?
    /// Nil unless the user has chosen one.
    let startPeriodSeconds: Int?
    /// By variable.
    private(set) var secrets: [String: StoredSecret] = [:]
    private let isCoolify: Bool
    /// The user's values that are not secret, from this deploy and earlier ones.
    private var chosen: [String: String] = [:]
    private var defaults: [String: String] = [:]
    /// The defaults that a Portainer template declares.
    private var presets: [String: String] = [:]
    private var resolved: [String: String?] = [:]
    private var depth: Int = 0

    init(
        _ instance: TemplateInstance, _ document: TemplateDocument,
        using random: inout some RandomNumberGenerator
    ) throws(Problem) {
        let template: TemplateView = instance.template
        let variables: TemplateVariables = TemplateVariables(document, of: template)
        let earlier: TemplateChoices = TemplateChoices(storedIn: instance.deployed)
        let values: [String: String] = earlier.variables.merging(instance.variables.mapValues(\.text)) { $1 }
        startPeriodSeconds = instance.startPeriodSeconds ?? earlier.startPeriodSeconds
        isCoolify = template.format == .coolify
        domain = try Self.domain(instance.domain ?? earlier.domain ?? "")
        addresses = try TemplateAddresses(document.services, of: template, domain: domain, chosen: values)
        let known: Set<String> = Set(variables.all.map(\.name))
        chosen = values.filter { known.contains($0.key) || TemplateAddresses.Variable($0.key) != nil }
        for variable in isCoolify ? [] : template.variables { presets[variable.name] = variable.default }
        try check(instance, variables.all)

        // After `app rename`, the secrets still start with the former name.
        let inUse: [String] = instance.deployed.flatMap { $0[.secret] }.map(\.name)
        var kinds: [(variable: String, kind: GeneratedValue)] = []
        var missing: [String] = []
        for variable in variables.all {
            let (name, given): (String, String?) = (variable.name, instance.variables[variable.name]?.text)
            let deployed: String? = inUse.first {
                $0 == Self.secretName(of: name, app: String($0.prefix { $0 != "_" }))
            }
            let stored: String = deployed ?? Self.secretName(of: name, app: instance.app)
            defaults[name] = variable.default
            let canHide: Bool = variable.generated || !variables.exposed.contains(name)
            if let given, !given.isEmpty, canHide, variable.secret || TemplateVariables.hasCredentials(given) {
                secrets[name] = StoredSecret(name: stored, value: Secret(given))
            } else if given == nil, deployed != nil, canHide {
                secrets[name] = StoredSecret(name: stored)
            } else if given == nil, deployed != nil {
                throw Problem(
                    .invalidSpec, "`\(name)` is stored as a secret, but the template now uses it where it is visible",
                    hint: "to accept that, set it again: -e \(name)=VALUE"
                ).at("variables.\(name)")
            } else if variable.generated, chosen[name] == nil {
                secrets[name] = StoredSecret(name: stored, isGenerated: true)
                kinds.append((name, GeneratedValue(variable: name) ?? .letters(count: 32)))
            } else if variable.required, (chosen[name] ?? "").isEmpty {
                missing.append(name)
            }
            if secrets[name] != nil { chosen[name] = nil }
        }
        guard missing.isEmpty else {
            throw Problem(
                .invalidSpec, "template `\(template.name)` needs a value for \(missing.joined(separator: ", "))",
                hint: "add \(missing.map { "-e \($0)=VALUE" }.joined(separator: " "))"
            ).at(missing.map { Problem.Field(path: "variables.\($0)", detail: "a value is required") })
        }
        for (name, kind) in kinds where !kind.isToken {
            secrets[name]?.value = Secret(kind.make(signingKey: "", using: &random))
        }
        try signTokens(new: kinds.map(\.variable), of: instance, using: &random)
    }

    static func marker(_ variable: String) -> String { "\(markerStart)\(variable)\u{E001}" }

    func expand(_ text: String) throws(Problem) -> String {
        do { return try TemplateSyntax.expand(text) { self.value(of: $0) } } catch {
            throw Problem(.invalidSpec, "the template is invalid: \(error.description)")
        }
    }

    /// Nil if the variable is not set.
    func value(of name: String) -> String? {
        if secrets[name] != nil { return Self.marker(name) }
        if isCoolify, let address: String = addresses.value(of: name) { return address }
        if let value: String = chosen[name] { return value }
        // In a Portainer stack each reference has its own default, as in Compose.
        guard isCoolify, let text: String = defaults[name], depth < Self.depthMax else { return presets[name] }
        if let known: String? = resolved[name] { return known }
        // A default that refers to its own variable finds it unset.
        resolved[name] = .some(nil)
        depth += 1
        defer { depth -= 1 }
        // A default that cannot be expanded fails again where it is written.
        let value: String? = try? expand(text)
        resolved[name] = .some(value)
        return value
    }

    /// The choices that each service stores. It has only those that concern it, so that a new value restarts no other
    /// service. The first service also stores those that concern none.
    /// - Parameter services: the names and words of the services that are deployed.
    func choices(of services: [(name: String, words: Set<String>)]) -> [String: TemplateChoices] {
        var all: [String: TemplateChoices] = [:]
        for (service, words) in services {
            let isRouted: Bool = addresses.routes.contains { $0.service == service }
            var own: TemplateChoices = TemplateChoices()
            own.variables = chosen.filter {
                words.contains($0.key) || isRouted && TemplateAddresses.Variable($0.key) != nil
            }
            (own.domain, own.startPeriodSeconds) = (isRouted ? domain : nil, startPeriodSeconds)
            all[service] = own
        }
        guard let first: String = services.first?.name else { return all }
        for (name, value) in chosen where all.values.allSatisfy({ $0.variables[name] == nil }) {
            all[first]?.variables[name] = value
        }
        if all.values.allSatisfy({ $0.domain == nil }) { all[first]?.domain = domain }
        return all
    }

    private func check(_ instance: TemplateInstance, _ variables: [TemplateView.Variable]) throws(Problem) {
        for (name, value) in instance.variables.sorted(by: { $0.key < $1.key }) {
            func invalid(_ message: String, hint: String? = nil) -> Problem {
                Problem(.invalidSpec, message, hint: hint).at("variables.\(name)")
            }
            let variable: TemplateView.Variable? = variables.first { $0.name == name }
            let address: String? = isCoolify ? TemplateAddresses.Variable(name)?.name : nil
            guard variable != nil || addresses.routes.contains(where: { $0.name == address }) else {
                let near: String? = Suggestion.nearest(to: name, among: variables.map { $0.name.lowercased() })
                throw invalid(
                    "template `\(instance.template.name)` has no variable \(Validation.shown(name))",
                    hint: variables.first { $0.name.lowercased() == near }.map { "did you mean `\($0.name)`?" }
                        ?? "`hivemind template info \(instance.template.name)` lists its variables")
            }
            guard !value.text.utf8.contains(0), !value.text.containsBytes(Self.markerStart) else {
                throw invalid("the value of `\(name)` is not text")
            }
            if let options: [String] = variable?.options?.map(\.value), !options.contains(value.text) {
                throw invalid("`\(name)` must be one of: \(options.joined(separator: ", "))")
            }
        }
    }

    /// A token is valid only with the key that has signed it, so a new key replaces the tokens too.
    private func signTokens(
        new: [String], of instance: TemplateInstance, using random: inout some RandomNumberGenerator
    ) throws(Problem) {
        let key: StoredSecret? = secrets[GeneratedValue.signingVariable]
        for name in secrets.keys.sorted() where isCoolify && instance.variables[name] == nil {
            guard let kind: GeneratedValue = GeneratedValue(variable: name), kind.isToken else { continue }
            guard let key, let text: String = key.value?.text else {
                guard new.contains(name) else { continue }
                throw Problem(
                    .invalidSpec, "cannot sign `\(name)` without the value of `\(GeneratedValue.signingVariable)`",
                    hint: "set one of the two with -e"
                ).at("variables.\(name)")
            }
            secrets[name]?.value = Secret(kind.make(signingKey: text, using: &random))
            secrets[name]?.isGenerated = key.isGenerated
        }
    }

    private static func domain(_ text: String) throws(Problem) -> String? {
        guard !text.isEmpty else { return nil }
        let address: WebAddress = try Problem.at("domain", WebAddress(text))
        guard address.path == "/", !address.isWildcard else {
            throw Problem(
                .badRequest, "the domain of a template can have neither a path nor a wildcard",
                hint: "use a name such as shop.example.com"
            ).at("domain")
        }
        return address.domain
    }

    /// `shop_PASSWORD_DB`. A name that starts with `shop.` would be deleted with the app, while its volumes stay.
    static func secretName(of variable: String, app: String) -> String {
        let short: Substring = GeneratedValue(variable: variable) == nil ? variable[...] : variable.dropFirst(8)
        // The second underscore keeps `PASSWORD_DB` apart from `SERVICE_PASSWORD_DB`.
        let isAmbiguous: Bool = GeneratedValue(variable: "SERVICE_\(variable)") != nil
        let name: String = "\(app)_\(isAmbiguous ? "_" : "")\(short)"
        return name.utf8.count <= 64 ? name : "\(name.prefix(54))-\(StableHash.short(variable))"
    }
}
