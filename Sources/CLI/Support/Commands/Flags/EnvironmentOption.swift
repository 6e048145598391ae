// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
package import Console
internal import Model

package struct EnvironmentOption: ParsableArguments {
    @Option(
        name: .customLong("environment"),
        help: ArgumentHelp("Use the namespace NAME, and add compose.NAME.yaml and .env.NAME.", valueName: "name"))
    package var name: String?

    package init() {}

    /// The command that deploys it.
    package var up: String { name.map { "up --environment \($0)" } ?? "up" }

    package func validate() throws {
        do { try name.map { try Validation.name($0, kind: "environment") } } catch let problem as Problem {
            throw ValidationError(problem.detail)
        }
    }

    /// Makes the environment the namespace of the command.
    package func choose(_ scope: inout NamespaceOption) throws {
        guard let name else { return }
        guard scope.namespace ?? name == name else {
            throw ValidationError("--environment \(name) is the namespace `\(name)`: remove --namespace")
        }
        scope.namespace = name
    }
}
