// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import Model

/// The variables that the user of a template can set.
struct TemplateVariables: Sendable {
    /// The node replaces `$(NAME)` in these keys, so only they can use a secret without showing it in the spec.
    static let secretKeys: Set<String> = ["environment", "command", "entrypoint", "healthcheck"]
    private static let passwordWords: Set<String> = ["PASSWORD", "PASSWD", "PASS", "PWD", "SECRET"]
    private static let keyWords: Set<String> = ["TOKEN", "KEY", "APIKEY", "AUTHKEY", "CREDENTIALS"]
    private static let messageWords: Set<String> = [
        "required", "must", "set", "missing", "please", "need", "needs", "needed", "provide", "error", "enter",
    ]

    /// In the order of their first use.
    private(set) var all: [TemplateView.Variable]
    /// Variables that a key uses which cannot hold a secret.
    private(set) var exposed: Set<String> = []

    /// - Parameter document: nil for a stack that is not downloaded yet.
    init(_ document: TemplateDocument?, of template: TemplateView) {
        let isCoolify: Bool = template.format == .coolify
        all = isCoolify ? [] : template.variables
        var places: [String: Int] = Dictionary(all.enumerated().map { ($1.name, $0) }) { first, _ in first }
        let declared: Int = all.count
        let services: [TemplateDocument.Service] = document?.services ?? []
        let addresses: TemplateAddresses? = try? TemplateAddresses(services, of: template, domain: nil, chosen: [:])
        var texts: [(key: String, text: String)] = services.flatMap(\.texts)
        for (key, section) in (document?.sections ?? [:]).sorted(by: { $0.key < $1.key }) {
            texts += section.texts.map { (key, $0) }
            guard key == "secrets" else { continue }
            texts += section.fields.values.compactMap { $0["environment"]?.text }.sorted().map {
                ("environment", "${\($0)}")
            }
        }
        for (key, text) in texts {
            for reference in TemplateSyntax.references(in: text) {
                let name: String = reference.name
                if isCoolify, addresses?.value(of: name) != nil { continue }
                if !Self.secretKeys.contains(key) { exposed.insert(name) }
                if places[name] == nil {
                    places[name] = all.count
                    all.append(TemplateView.Variable(name: name))
                }
                guard let index: Int = places[name], index >= declared, all[index].default == nil else { continue }
                // In Coolify, the text of `${NAME:?text}` is the first value of a variable that must not be empty.
                if reference.sign == "-" || reference.sign == "?" && isCoolify && !Self.isMessage(reference.text) {
                    (all[index].default, all[index].required) = (reference.text, false)
                } else if reference.sign == "?" {
                    all[index].required = true
                }
            }
        }
        // In Coolify, all services share their variables: `${NAME}` finds the `NAME=value` of any of them.
        for (name, value) in isCoolify ? services.flatMap(\.environment) : [] {
            guard let value, let index: Int = places[name], all[index].default == nil, !all[index].required,
                !TemplateSyntax.references(in: value).contains(where: { $0.name == name })
            else { continue }
            all[index].default = value
        }
        for index in all.indices {
            let (name, isOpen): (String, Bool) = (all[index].name, (all[index].default ?? "").isEmpty)
            let isHidden: Bool = !exposed.contains(name) && all[index].options == nil
            let last: String = String(name.uppercased().split(separator: "_").last ?? "")
            all[index].generated =
                isCoolify
                ? GeneratedValue(variable: name) != nil
                : index < declared && isOpen && isHidden && Self.passwordWords.contains(last)
            all[index].secret =
                all[index].generated || isHidden && Self.passwordWords.union(Self.keyWords).contains(last)
            if all[index].generated { (all[index].default, all[index].required) = (nil, false) }
        }
    }

    /// Whether the text of `${NAME:?text}` is meant for the user, as in Compose.
    private static func isMessage(_ text: String) -> Bool {
        let words: [Substring] = text.lowercased().split { $0 == " " || $0 == "," || $0 == "." || $0 == "!" }
        return text.isEmpty || words.contains { messageWords.contains(String($0)) }
    }

    /// Whether a value is a URL with a password.
    static func hasCredentials(_ value: String) -> Bool {
        guard let start: String.Index = value.firstRange(of: "://")?.upperBound else { return false }
        let authority: Substring = value[start...].prefix { $0 != "/" }
        return authority.contains("@") && authority.prefix { $0 != "@" }.contains(":")
    }
}
