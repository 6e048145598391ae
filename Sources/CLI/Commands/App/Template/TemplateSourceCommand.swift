// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse
internal import Projects

struct TemplateSourceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "source", abstract: "Manage the catalogues from which templates come.",
        subcommands: [
            TemplateSourceAdd.self, TemplateSourceList.self, TemplateSourceUpdate.self, TemplateSourceDelete.self,
        ])

    static let timeout: Duration = .seconds(900)

    /// Has the files of a folder or a file of this machine.
    static func request(forLocal path: String) throws -> TemplateSourceRequest {
        var request: TemplateSourceRequest = TemplateSourceRequest(location: path)
        do {
            switch LocalFiles.real.kind(path) {
            case .missing:
                throw CLIError(.notFound, "`\(path)` does not exist", hint: "use a folder, a git URL or an HTTP URL")
            case .directory: request.files = try TemplateReader.files(in: path)
            case .file:
                request.files = [
                    PathText.name(of: path): try TextFile.text(try LocalFiles.real.read(path), name: path)
                ]
            }
        } catch let problem as Problem {
            throw CLIError.usage(problem.detail, hint: problem.hint)
        }
        return request
    }

    static func show(_ answer: Answer<TemplateSourceView>, _ output: Output) throws {
        let view: TemplateSourceView = answer.value
        for line in view.skipped { output.note("warning: skipped \(line.printable)") }
        try output.report(answer, name: view.name, "source `\(view.name)` has \(plural(view.templates, "template"))")
    }
}

struct TemplateSourceAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Add or replace a source of templates.",
        discussion: """
            The location has Compose files named NAME.yaml in Coolify's format, or a JSON
            catalogue of Coolify or Portainer. The cluster keeps a copy of the templates,
            and reads the location again only for `template source update`.

            Examples:
              hivemind template source create coolify https://github.com/coollabsio/coolify.git
              hivemind template source create team ./templates
            """, aliases: ["add"])

    @Argument(help: "Name of the source.")
    var name: String
    @Argument(help: "A git URL, an HTTP URL, or a folder or file of this machine.", completion: .file())
    var location: String
    @Option("Branch of the repository (default: its default branch).", valueName: "name") var branch: String?
    @Option(help: "Folder or file with the templates in the repository.")
    var path: String?
    @Option("Name of a secret with a token, USER:PASSWORD or an SSH key.", valueName: "secret") var credentials: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let local: String = PathText.clean(output.terminal.absolutePath(location))
        let isURL: Bool = LocalFiles.real.kind(local) == .missing && location.prefix { $0 != "/" }.contains(":")
        // A bare repository has no files to send. The node reads it, as for `app source set`.
        let isBare: Bool =
            LocalFiles.real.kind("\(local)/HEAD") == .file && LocalFiles.real.kind("\(local)/objects") == .directory
        var body: TemplateSourceRequest =
            try isURL || isBare
            ? TemplateSourceRequest(location: isURL ? location : local) : TemplateSourceCommand.request(forLocal: local)
        (body.branch, body.path, body.credentials) = (branch, path, credentials)
        let answer: Answer<TemplateSourceView> = try await global.client(scope).call(
            TemplateAPI.putSource, name, body: body, timeout: TemplateSourceCommand.timeout)
        try TemplateSourceCommand.show(answer, output)
        output.next("template ls")
    }
}

struct TemplateSourceList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the sources of templates.", example: "template source ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output: Output = try global.result()
        let answer: Answer<ItemList<TemplateSourceView>> = try await global.client().call(
            TemplateAPI.sources, query: read.query)
        let items: [TemplateSourceView] = answer.value.items
        let rows: [[Cell]] = items.map { item in
            [
                Cell(item.name), Cell(item.kind.rawValue), Cell(item.templates),
                Cell(item.commit.map { String($0.prefix(12)) }), Cell(item.location.printable),
            ]
        }
        try output.show(answer, name: \.name, as: Table(["NAME", "KIND", "TEMPLATES", "COMMIT", "LOCATION"], rows))
        output.next(items.isEmpty ? "template source create NAME LOCATION" : "template ls", afterReading: true)
    }
}

struct TemplateSourceUpdate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "update", abstract: "Read a source of templates again.",
        discussion: """
            Deployed apps do not change until you deploy them again. A folder is read on
            this machine, at the path from which it was added.
            """,
        examples: "template source update coolify")

    @Argument(help: "Name of the source.")
    var name: String
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let source: TemplateSourceView = try await client.call(TemplateAPI.source, name).value
        let answer: Answer<TemplateSourceView>
        if source.kind == .folder {
            output.note("reading \(source.location.printable)")
            answer = try await client.call(
                TemplateAPI.putSource, name, body: try TemplateSourceCommand.request(forLocal: source.location),
                timeout: TemplateSourceCommand.timeout)
        } else {
            answer = try await client.call(TemplateAPI.updateSource, name, timeout: TemplateSourceCommand.timeout)
        }
        try TemplateSourceCommand.show(answer, output)
        output.next("template ls --source \(name)")
    }
}

struct TemplateSourceDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a source and its templates.",
        discussion: "Apps from its templates keep running.", examples: "template source rm coolify")

    @Argument(help: "Name of the source.")
    var name: String
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result()
        // The cluster has only a copy, so a script needs no --yes.
        if output.terminal.canAsk { try output.terminal.confirm("delete template source `\(name)`", yes: yes) }
        let reply: APIReply = try await global.client().send(TemplateAPI.deleteSource, name)
        try output.report(reply, name: name, "template source `\(name)` deleted")
        output.next("template source ls")
    }
}
