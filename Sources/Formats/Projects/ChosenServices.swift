// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Compose
internal import Model

/// What `hivemind up web db --scale web=3` is about, in the names of the Compose file. Pure.
package struct ChosenServices: Sendable {
    /// None for all of them.
    package var names: [String] = []
    /// Also what these depend on.
    var takesDependencies = true
    package private(set) var replicas: [String: Int] = [:]

    package init() {}

    /// - Parameter scale: `web=3`
    package init(_ names: [String], takesDependencies: Bool, scale: [String]) throws(CLIError) {
        self.names = names
        self.takesDependencies = takesDependencies
        for text in scale {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, let count = Int(parts[1]), (0...1000).contains(count) else {
                throw .usage(
                    "invalid --scale `\(text)`: expected SERVICE=NUMBER, with a number from 0 to 1000",
                    hint: "use a value such as --scale web=3")
            }
            replicas[parts[0]] = count
        }
    }

    /// - Throws: for a service that the file does not have.
    package func plan(_ whole: ProjectPlan, of project: Project) throws(CLIError) -> ProjectPlan {
        for name in names + replicas.keys.sorted() where !project.services.contains(where: { $0.name == name }) {
            throw .usage(
                "`\(name)` is neither a service in the Compose file nor a directory",
                hint: "use one of: \(project.services.map(\.name).joined(separator: ", "))")
        }
        var chosen = Set(names.isEmpty ? project.services.map(\.name) : names)
        var open = takesDependencies ? Array(chosen) : []
        while let name = open.popLast() {
            let needed = project.services.first { $0.name == name }?.dependencies.map(\.service) ?? []
            open += needed.filter { chosen.insert($0).inserted }
        }
        if let name = replicas.keys.sorted().first(where: { !chosen.contains($0) }) {
            throw .usage(
                "cannot scale `\(name)`: it is not among the selected services",
                hint: "add it to the services in the command")
        }
        return whole.part(chosen, of: project, replicas: replicas)
    }
}
