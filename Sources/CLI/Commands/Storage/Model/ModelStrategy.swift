// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Model

/// How a new version of a served model replaces the running one.
enum ModelStrategy: String, CaseIterable, ExpressibleByArgument {
    case rolling
    case blueGreen = "blue-green"

    /// - Throws: `conflict` if two versions of the model cannot run at the same time.
    func applied(to spec: ServiceSpec) throws(CLIError) -> ServiceSpec {
        guard self == .blueGreen else { return spec }
        if let obstacle = spec.obstacleBeside {
            throw CLIError(
                .conflict, "model `\(spec.name)` cannot use a blue-green rollout: \(obstacle)",
                hint: "use --strategy rolling")
        }
        var changed: ServiceSpec = spec
        changed.update = (spec.update ?? UpdateRules()).merged(with: UpdateRules(mode: .blueGreen))
        return changed
    }
}
