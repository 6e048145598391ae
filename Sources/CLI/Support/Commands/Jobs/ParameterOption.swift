// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
package import ArgumentParser
package import Console
package import Model
internal import Parse

/// `--param`: variables of a job's containers, whose names a label keeps.
package struct ParameterOption: ParsableArguments {
    private static let label = "hivemind.parameters"

    @Option(
        name: .customLong("param"),
        help: ArgumentHelp(
            "Set a parameter: an environment variable that `job info` shows and that a retry or trigger can "
                + "override; repeatable.", valueName: "name=value")
    )
    package var given: [String] = []

    package init() {}

    /// Each takes the place of a variable of its name.
    package func add(to service: inout ServiceSpec, _ terminal: Terminal) throws {
        guard !given.isEmpty else { return }
        let all = try values(terminal)
        service.environment.merge(all) { _, new in new }
        service.labels[Self.label] = all.keys.sorted().joined(separator: " ")
    }

    /// Of a retry or a trigger.
    package func body(_ terminal: Terminal) throws -> JobParameters? {
        given.isEmpty ? nil : JobParameters(parameters: try values(terminal))
    }

    /// Those that a job has: `DAY=monday LIMIT=5`.
    package static func text(of service: ServiceSpec) -> String {
        let names = (service.labels[label] ?? "").split(separator: " ").map { String($0) }
        let pairs: [String] = names.compactMap { name in service.environment[name].map { "\(name)=\($0)" } }
        return pairs.joined(separator: " ")
    }

    private func values(_ terminal: Terminal) throws -> [String: String] {
        var all: [String: String] = [:]
        for text in given {
            let (name, value) = try EnvironmentParser.variable(text, flag: "--param", environment: terminal.environment)
            guard name != ReplicaVolumes.variable else {
                throw CLIError.usage(
                    "--param \(name) is reserved: that environment variable holds the number of each copy of the job",
                    hint: "use a different parameter name")
            }
            all[name] = value
        }
        return all
    }
}
