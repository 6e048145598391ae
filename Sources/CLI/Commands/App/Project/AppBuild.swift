// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import Model
internal import Projects
internal import StorageCommands

struct AppBuild: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "build", abstract: "Build the images of a Compose file.",
        discussion: """
            Builds the images for every node, but does not deploy them. To build and
            deploy, use `hivemind up`.
            """,
        examples: "app build", "app build web worker --no-cache")

    @OptionGroup(title: "Compose file") var project: ProjectOptions
    @Argument(help: "Services to build (default: all). You can name them without a directory.")
    var services: [String] = []
    @Option("Set a build argument (ARG) of the Dockerfiles; repeatable.", valueName: "name[=value]")
    var buildArg: [String] = []
    @Flag(help: "Do not use the build cache.")
    var noCache = false
    @Flag(help: "Check the registry for newer base images.")
    var pull = false
    @Flag(name: [.customShort("q"), .long], help: .hidden) var quiet = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    mutating func validate() throws { try project.environment.choose(&scope) }

    func run() async throws {
        let output = try global.result()
        let (source, names) = project.parted(from: services, output.terminal)
        let project = try source.load(output.terminal, naming: names)
        let whole = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: false, files: .real))
        let plan = try ChosenServices(names, takesDependencies: false, scale: []).plan(whole, of: project)
        guard !plan.builds.isEmpty else {
            return output.note("nothing to build: no \(names.isEmpty ? "" : "selected ")service has a `build` key")
        }
        if let fault: KeyFinding = plan.refused.first(where: { $0.key == "build.secrets" }) {
            throw CLIError.usage(fault.text)
        }
        var made = ItemList<ImageSummary>(items: [], index: 0)
        for var build in ImageBuild.merged(plan.builds) {
            build.arguments += buildArg
            build.isWithoutCache = build.isWithoutCache || noCache
            build.pulls = build.pulls || pull
            output.note("building \(build.names.joined(separator: ", ").printable)")
            let answer = try await build.run(global.client(scope), output.terminal).value
            made = ItemList(items: made.items + answer.items, index: answer.index)
        }
        try output.show(encoding: made, names: made.items.map(\.name)) {
            ImageList.table(made.items, now: output.terminal.now(), isWide: $0.isWide).rendered($0)
        }
        output.next(self.project.environment.up)
    }
}
