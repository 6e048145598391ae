// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console

struct AppConfig: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "config", abstract: "Print a Compose file in its resolved form.",
        discussion: """
            Merges the files, substitutes variables and expands every short form, like
            `docker compose config`. Does not need a daemon.
            """,
        examples: "app config", "app config -f compose.yaml -f production.yaml -o json", "app config --services")

    @OptionGroup(title: "Compose file") var project: ProjectOptions
    enum Part: String, EnumerableFlag {
        case services, images, volumes, profiles, quiet

        static func name(for part: Self) -> NameSpecification {
            part == .quiet ? [.customShort("q"), .long] : .long
        }
        static func help(for part: Self) -> ArgumentHelp? {
            switch part {
            case .services, .volumes: "Print only the names of the \(part.rawValue)."
            case .images: "Print only the image names."
            case .profiles: "Print only the profile names."
            case .quiet: "Only validate the file; print nothing."
            }
        }
    }
    @Flag(exclusivity: .exclusive) var part: Part?
    /// As `docker compose config` has it.
    @Option(help: .hidden) var format: String?
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let terminal = Terminal.current
        let project = try part == .quiet ? self.project.load(terminal) : self.project.loadToShow(terminal)
        for remark in project.remarks { terminal.note("note: \(remark.description.printable)") }
        if let part { return terminal.write(Array(try text(part, project, terminal).utf8)) }
        let isJSON = try format == "json" || OutputFormat.chosen(shown.output, terminal) == .json
        terminal.write(Array((isJSON ? project.canonicalJSON : project.canonicalYAML).utf8))
    }
    /// A line for each, once.
    private func text(_ part: Part, _ project: Project, _ terminal: Terminal) throws -> String {
        let lines: [String]
        switch part {
        case .services: lines = project.services.map(\.name)
        case .volumes: lines = project.volumes.map(\.name)
        // What is built without one is called by the project and the service.
        case .images: lines = project.services.map { $0.image ?? "\(project.name)-\($0.name)" }
        case .profiles:
            var all = self.project
            all.profile = ["*"]
            lines = try all.loadNames(terminal).services.flatMap(\.profiles).sorted()
        case .quiet: return ""
        }
        var seen: Set<String> = []
        return lines.filter { seen.insert($0).inserted }.map { "\($0)\n" }.joined()
    }
}
