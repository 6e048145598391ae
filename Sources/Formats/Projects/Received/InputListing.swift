// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Compose
internal import FeatureAPI
internal import Model

extension ProjectInputs {
    /// The daemon and the reader set these themselves.
    private static let ownNames: Set<String> = [
        "PWD", "COMPOSE_PROJECT_NAME", "HIVEMIND_GIT_COMMIT", "HIVEMIND_GIT_BRANCH", "HIVEMIND_PREVIEW_DOMAIN",
    ]

    mutating func note(_ uses: [VariableUse]) {
        variables = uses.filter { !Self.ownNames.contains($0.name) }.map { use in
            var variable: Variable = Variable(name: use.name)
            (variable.fallback, variable.isSet, variable.required) = (use.fallback, use.isSet, use.requirement != nil)
            variable.message = use.requirement.flatMap { $0.isEmpty ? nil : $0 }
            return variable
        }
    }

    mutating func note(_ project: Project, deployed: DeployedParts) {
        note(project.origin.uses)
        services = project.domainTargets
        for (kind, list) in [(FileKind.secret, project.secrets), (.config, project.configs)] {
            for source in list {
                guard case .variable(let name, let value) = source.content else { continue }
                if !variables.contains(where: { $0.name == name }) { variables.append(Variable(name: name)) }
                for index in variables.indices where variables[index].name == name {
                    (variables[index].required, variables[index].isSecret) = (true, true)
                    variables[index].isSet = value != nil || deployed.has(source, kind)
                }
            }
        }
    }
}
