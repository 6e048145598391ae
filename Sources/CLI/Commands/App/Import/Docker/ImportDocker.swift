// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model
internal import Parse
internal import Projects

struct ImportDocker: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "docker", abstract: "Move Compose projects with their data from a Docker server.",
        discussion: """
            Shows the plan, and copies the images and the data while Docker keeps serving.
            Run it again to copy only the changes. Each project gets a folder in the
            current directory, from which you deploy it in future.

            --switch then stops the old containers, copies the last changes and starts the
            app. If that fails, the old containers run again. Nothing on the old server is
            deleted. It needs only SSH and Docker; this machine needs rsync.
            """,
        examples: "import docker root@old-server",
        "import docker root@old-server shop --domain shop.example.com --switch")

    @Argument(help: "The old server: user@host, user@host:port, ssh://user@host:port or a host of ~/.ssh/config.")
    var destination: String
    @Argument(help: "Compose projects to move (default: all that are running).") var projects: [String] = []
    @Flag(name: .customLong("switch"), help: "Stop the projects there, and start them here.") var switches: Bool = false
    @Flag(help: "Undo a switch: delete the apps but not their volumes, and start the old containers.") var back: Bool =
        false
    @Option(help: "Route a domain to the project's site; repeatable.") var domain: [String] = []
    @Flag(help: "Show the plan without copying or changing anything.") var dryRun: Bool = false
    @Flag(name: .yes, help: "Do not ask for confirmation.") var yes: Bool = false
    @Option("Time for an app to become healthy (default: 5m).", valueName: "duration") var timeout: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func validate() throws {
        if back, switches || dryRun { throw ValidationError("--back cannot be used with --switch or --dry-run") }
    }

    func run() async throws {
        let (client, output): (Client, Output) = try global.connect(scope)
        let server = DockerServer(destination: try SSHDestination(destination))
        let limit = WaitSettings(
            timeoutMilliseconds: try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") },
            isNotWaiting: false)
        let limited: String? = try await client.call(TokenAPI.whoAmI).value.namespace
        let namespace: String = client.namespace ?? limited ?? ObjectKey.defaultNamespace
        let target: String = "\(try await client.call(ClusterAPI.get).value.id)/\(namespace)"
        var moves: [ProjectMove] = []
        for project in try await chosen(on: server) {
            moves.append(
                try await ProjectMove(
                    project, on: server, to: client, target: target, output,
                    isSocket: try global.isSocket(output.terminal), isDryRun: dryRun))
        }
        guard !back else { return try await goBack(moves, output) }
        let (tools, scratch): ([UInt8], TemporaryFile) = (try CopyTools.archive(), try TemporaryFile("import"))
        defer { scratch.remove() }
        try await server.install(tools)
        var reports: [PreparedMove.Report] = []
        var failure: (any Error)?
        do {
            for move in moves {
                reports.append(
                    try await run(
                        move, tools: tools, in: dryRun ? scratch.directory : output.terminal.workingDirectory,
                        limit.timeout))
            }
        } catch { failure = error }
        // The next import replaces these images if they stay.
        _ = try? await server.run("docker rmi \(CopyTools.image)")
        if !dryRun { _ = try? await client.send(ImageAPI.delete, query: [("name", CopyTools.image)]) }
        if let failure { throw failure }
        try output.show(encoding: ["items": reports], names: reports.map(\.app)) { _ in "" }
        let blocked: [String] = reports.filter { !$0.obstacles.isEmpty }.map { "`\($0.project)`" }
        guard blocked.isEmpty else {
            throw CLIError(
                .conflict, "cannot move \(blocked.joined(separator: ", ")), which Docker keeps running",
                hint:
                    "follow the lines `cannot move` of the plan. Edit the Compose files on the server or in the project's "
                    + "folder; a service's routes go under its `x-hivemind`")
        }
        if !switches, moves.contains(where: { $0.phase != .switched }) {
            output.next(
                (["import docker \(server.destination)"] + projects + (dryRun ? [] : ["--switch"])).joined(
                    separator: " "))
        }
    }

    private func chosen(on server: DockerServer) async throws -> [String] {
        let containers: [DockerContainer] = try await server.containers().filter {
            !$0.project.isEmpty && !$0.project.contains { "/.".contains($0) }
        }
        let known: Set<String> = Set(containers.map(\.project))
        let active: Set<String> = Set(
            containers.filter(\.isRunning).map(\.project) + (try await MoveRecord.projects(on: server)))
        let names: [String] = (projects.isEmpty ? active.intersection(known) : Set(projects)).sorted()
        guard !names.isEmpty, known.isSuperset(of: names) else {
            let missing: String =
                names.first { !known.contains($0) }.map { "Compose project `\($0)`" } ?? "running Compose project"
            throw CLIError(
                .notFound, "\(server.destination) has no \(missing)", hint: "run `docker compose ls --all` there")
        }
        guard domain.isEmpty || names.count == 1 else {
            throw CLIError.usage("--domain needs one project", hint: "name one of: \(names.joined(separator: ", "))")
        }
        return names
    }

    private func goBack(_ moves: [ProjectMove], _ output: Output) async throws {
        for move in moves {
            if move.phase != .copying {
                let own: [DockerContainer] = try await move.server.containers().filter { $0.project == move.project }
                let missing: String? = Set(move.notes.stopped.keys).subtracting(own.map(\.name)).min()
                if let missing, !own.contains(where: \.isRunning) {
                    throw CLIError(
                        .conflict, "the old container `\(missing.printable)` is gone, so app `\(move.app)` stays",
                        hint: "run `docker compose create` on the old server, and then this command again")
                }
                try output.terminal.confirm(
                    "delete app `\(move.app)`, and start the old containers without the data written since the switch",
                    yes: yes)
                do { try await move.goBack() } catch var error as CLIError {
                    error.message += "\nthe site may be down: the app is deleted before the old containers start"
                    error.hint = "remove the cause, and run this command again"
                    throw error
                }
            }
            output.note("Docker runs `\(move.project)` on \(move.server.destination)")
        }
    }

    private func run(_ given: ProjectMove, tools: [UInt8], in parent: String, _ timeout: WaitTimeout) async throws
        -> PreparedMove.Report
    {
        var move: ProjectMove = given
        let (output, again): (Output, String) = (
            move.output, "hivemind import docker \(move.server.destination) \(move.project)\(move.output.context)"
        )
        var report = PreparedMove.Report(project: move.project, app: move.app)
        let containers: [DockerContainer] = try await move.server.containers()
        let own: [DockerContainer] = containers.filter { $0.project == move.project && !$0.isOneOff }
        let hasRunAgain: Bool = own.contains {
            $0.isRunning || move.notes.stopped[$0.name, default: $0.startedAt] != $0.startedAt
        }
        if move.phase == .switched || move.phase == .starting && (hasRunAgain || !switches && !dryRun) {
            guard move.phase == .switched, !hasRunAgain, try await CurrentApp.find(move.app, move.client) != nil else {
                throw CLIError(
                    .conflict,
                    "the switch of `\(move.project)` "
                        + (move.phase == .switched || hasRunAgain ? "was changed by hand" : "was interrupted"),
                    hint: (hasRunAgain || move.phase == .switched ? "" : "continue it with --switch, or ")
                        + "return to Docker with `\(again) --back`")
            }
            output.note("project `\(move.project)` has moved already")
            try await conclude(move, folder: nil, back: again)
            return report
        }
        if move.phase == .copying {
            move.notes.stopped = Dictionary(own.filter(\.isRunning).map { ($0.name, $0.startedAt) }) { $1 }
        }
        if !domain.isEmpty { move.notes.domains = domain }
        var prepared: PreparedMove?
        do {
            let found = try await PreparedMove(move, containers, in: parent)
            (prepared, report) = (found, found.report)
            report.obstacles += try await move.obstacles(to: found)
        } catch let error as CLIError where ![.connection, .timeout].contains(error.exit) && move.phase == .copying {
            report.obstacles.append(error.text)
        }
        if dryRun { report.folder = nil }
        if !output.format.isForPrograms { output.terminal.write(Array(report.text.utf8)) }
        guard let prepared, !dryRun, report.obstacles.isEmpty || move.phase == .starting else { return report }
        if move.notes.wasLive, move.phase == .copying {
            try output.terminal.confirm(
                "replace the data that app `\(move.app)` wrote before you undid its switch", yes: yes)
        }
        if switches {
            try output.terminal.confirm(
                "stop `\(move.project)` on \(move.server.destination), and start it here", yes: yes)
        }
        do {
            move = try await output.terminal.wait(interrupted: "interrupted", hint: "run the command again") { [move] in
                var move: ProjectMove = move
                if move.phase == .copying { try await move.copy(prepared, tools: tools, isLast: switches) }
                if switches { try await move.start(prepared, timeout: timeout) }
                return move
            }
        } catch {
            guard switches else { throw error }
            var failure: CLIError = error as? CLIError ?? CLIError(.general, "\(error)")
            do {
                try await move.goBack()
                failure.message += "\nthe switch was undone: Docker runs `\(move.project)`"
            } catch {
                failure.message += "\ncannot undo the switch: \(error)"
                failure.hint = "when both sides are reachable, run the same command again, or `\(again) --back`"
            }
            throw failure
        }
        guard switches else { return report }
        try await move.finish()
        output.note("app `\(move.app)` is healthy")
        try await conclude(move, folder: report.folder, back: again)
        return report
    }

    private func conclude(_ move: ProjectMove, folder: String?, back command: String) async throws {
        let nodes: [NodeView] = try await move.client.call(NodeAPI.list).value.items
        let open: [String] = nodes.flatMap { $0.publicAddresses ?? [] }
        let addresses: [String] = open.isEmpty ? nodes.map(\.address) : open
        let routes: [WebRouteView] = try await move.client.call(RouteAPI.list).value.items
        let domains: [String] = Set(
            routes.filter { $0.spec.app == move.app && move.notes.target.hasSuffix("/\($0.namespace)") }.map(\.domain)
        ).sorted()
        let records: [String] = (domains.isEmpty ? ["(each name of the old server)"] : domains).flatMap { domain in
            addresses.map { "  \(domain)  \($0.contains(":") ? "AAAA" : "A")  \($0)" }
        }
        var lines: [String] = ["set these DNS records:"] + records
        if let folder {
            lines += [
                "deploy from this folder in future:",
                "  cd \(folder.singleQuoted) && hivemind up\(move.output.context)",
            ]
        }
        lines += ["to return to Docker, with the data as of the switch:", "  \(command) --back"]
        if !move.output.format.isForPrograms { move.output.terminal.print(lines.joined(separator: "\n")) }
    }
}
