// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Compose
internal import Model

extension Project {
    private static let unsetMax: Int = 2_000

    /// The uses of unset variables, for the daemon's `EmptiedValues`. They have names, but no values.
    /// - Parameters:
    ///   - deployed: the services of the request.
    ///   - cleared: the variables that the user has removed.
    func unsetVariables(of deployed: Set<String>, besides cleared: Set<String>) -> [UnsetVariable] {
        let own: [Service] = services.filter { deployed.contains(ObjectName.make($0.name)) }
        let others: Set<String> = Set(services.map(\.name) + leftOut).subtracting(own.map(\.name))
        let blanks: [BlankUse] = origin.blanks.filter { !cleared.contains($0.variable) }
        guard !blanks.isEmpty else { return [] }
        var uses: [UnsetVariable] = own.flatMap { Self.uses(of: blanks, in: $0) }
        for blank in blanks where !others.contains(blank.service ?? "") {
            uses.append(UnsetVariable(blank.variable))
            // A line of `.env` can pass the blank on to any place.
            guard origin.values[blank.key] == blank.text else { continue }
            uses.append(UnsetVariable(blank.variable, value: "variable/\(blank.key)"))
            for secret in secrets where secret.content == .variable(blank.key, value: blank.text) {
                let name: String = ObjectName.file(secret.name, .secret, app: ObjectName.make(name))
                uses.append(UnsetVariable(blank.variable, value: "secret/\(name)"))
            }
        }
        var seen: Set<UnsetVariable> = []
        return Array(uses.filter { seen.insert($0).inserted }.prefix(Self.unsetMax))
    }

    private static func uses(of blanks: [BlankUse], in service: Service) -> [UnsetVariable] {
        func use(_ blank: BlankUse, _ value: String) -> UnsetVariable {
            UnsetVariable(blank.variable, service: ObjectName.make(service.name), value: value)
        }
        var uses: [UnsetVariable] = service.environment.compactMap { variable in
            let (name, text): (String, String) = (variable.name, variable.value ?? "")
            // Under another key, the same text is that of a variable in `.env` which this value repeats.
            let blank: BlankUse? = blanks.first {
                $0.text == "\(name)=\(text)" || $0.text == text && ($0.key == name || !text.isEmpty)
            }
            return blank.map { use($0, "environment/\(name)") }
        }
        let names: Set<String> = Set(service.environment.map(\.name))
        for blank in blanks where blank.service ?? service.name == service.name {
            if ["command", "entrypoint"].contains(blank.key), service[blank.key] != nil {
                uses.append(use(blank, blank.key))
            }
            // An `env_file` may have lost the line of this variable.
            if !names.contains(blank.variable) { uses.append(use(blank, "environment/\(blank.variable)")) }
        }
        return uses
    }
}
