// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Model

/// Secrets as environment variables, for which Compose has no key: `x-hivemind: {secret_env: {NAME: SECRET}}`.
/// With `expand: [NAME]`, the node replaces `$(NAME)` in the service's variables, command and health check.
enum SecretVariableMapping {
    static let variablesKey: String = "secret_env"
    static let expandKey: String = "expand"

    static func apply(_ service: Project.Service, to spec: inout ServiceSpec, _ sources: FileSources) -> [KeyFinding] {
        var findings: [KeyFinding] = []
        func say(_ key: String, _ meaning: String, fault: String?, at place: Place) {
            findings.append(
                KeyFinding(
                    fault == nil ? .honoured : .refused, service.name, "\(RouteMapping.key).\(key)", fault ?? meaning,
                    at: place))
        }
        if let value: Value = service.extensions[RouteMapping.key]?[variablesKey] {
            var fault: String? = value.map == nil ? "expected a map, such as {DB_PASSWORD: db_password}" : nil
            for (variable, source) in (value.map?.entries ?? []).sorted(by: { $0.key < $1.key }) {
                guard let name: String = source.text.flatMap({ sources.name(.secret, $0) }) else {
                    fault = "the secret for `\(variable)` is missing under the file's `secrets`, or has no value"
                    continue
                }
                spec[.secret].append(FileSpec(name: name, variable: variable))
            }
            say(variablesKey, "sets environment variables from secrets", fault: fault, at: value.place)
        }
        if let value: Value = service.extensions[RouteMapping.key]?[expandKey] {
            let names: [String] = (value.list ?? []).compactMap(\.text)
            if !names.isEmpty {
                spec.options = spec.options ?? ContainerOptions()
                spec.options?.expand = Set(names).sorted()
            }
            say(
                expandKey, "the node replaces $(NAME) when the container starts",
                fault: names.count == value.list?.count ? nil : "expected a list of variable names", at: value.place)
        }
        return findings
    }

    /// The same keys for an export.
    static func entries(of spec: ServiceSpec, _ files: ExportedFiles) -> [String: JSONValue] {
        var variables: [String: JSONValue] = [:]
        for file in spec[.secret] {
            if let variable: String = file.variable { variables[variable] = .text(files.key(.secret, file.name)) }
        }
        var entries: [String: JSONValue] = variables.isEmpty ? [:] : [variablesKey: .object(variables)]
        entries[expandKey] = spec.options?.expand.map { .array($0.map { .text($0) }) }
        return entries
    }
}
