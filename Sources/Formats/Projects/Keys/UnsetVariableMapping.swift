// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// `x-hivemind: {unset_env: [NAME]}` removes variables of the image.
///
/// Compose's way is a name without a value, which takes the value of the shell if that has one. An export must not.
enum UnsetVariableMapping {
    static let key: String = "unset_env"

    static func apply(_ service: Project.Service, to spec: inout ServiceSpec) -> [KeyFinding] {
        guard let value = service.extensions[RouteMapping.key]?[key] else { return [] }
        let path = "\(RouteMapping.key).\(key)"
        let names = (value.list ?? []).compactMap(\.text)
        guard names.count == value.list?.count else {
            return [KeyFinding(.refused, service.name, path, "expected a list of variable names", at: value.place)]
        }
        if !names.isEmpty {
            var options = spec.options ?? ContainerOptions()
            options.unsetVariables = Set(names).union(options.unsetVariables ?? []).sorted()
            spec.options = options
        }
        return [KeyFinding(.honoured, service.name, path, "removes these variables of the image", at: value.place)]
    }
}
