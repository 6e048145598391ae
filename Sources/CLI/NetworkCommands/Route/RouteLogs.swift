// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct RouteLogs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show who asked what of domains, and which replica answered.",
        discussion: """
            A line has the time the request ended, the client, the user, the method, what
            was asked for, the status, how long it took, the bytes that were sent, and who
            answered; `-` where there is none. A last word says what went wrong. What
            stands behind a `?` is kept only for routes with --log-queries. With -o json
            each line is one JSON document.

            Each node keeps the last 64 MiB.

            Examples:
              hivemind route logs shop.example.com -f
              hivemind route logs shop.example.com/api --since 10m --grep ' 5[0-9][0-9] '
              hivemind route logs --tail 50
            """)

    @Argument(
        help: ArgumentHelp("Domain, with a path for what is below it (default all).", valueName: "domain[/path]"),
        completion: .custom(completeNames))
    var route: String?
    @Flag(name: [.customShort("f"), .long], help: "Go on with new requests as they end.")
    var follow = false
    @Option(
        name: [.customShort("n"), .long], help: ArgumentHelp("The last requests only, or all.", valueName: "lines"))
    var tail: TailCount?
    @Option(help: ArgumentHelp("Requests from then on: 10m, 2h, or an RFC 3339 time.", valueName: "when"))
    var since: String?
    @Option(help: ArgumentHelp("Requests up to then.", valueName: "when"))
    var until: String?
    @Option(
        help: ArgumentHelp("Lines that contain this regular expression; (?i) before it ignores case.", valueName: "re"))
    var grep: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        guard !follow || until == nil else {
            throw CLIError.usage("-f goes on, --until has an end", hint: "leave one of them out")
        }
        if let grep {
            do throws(LinePattern.Flaw) { _ = try LinePattern(grep) } catch {
                throw CLIError.usage("--grep `\(grep)`: \(error.message)", hint: error.hint)
            }
        }
        let now = output.terminal.now()
        let range = [
            ("tail", try tail?.query()),
            ("since", try since.map { try DurationParser.since($0, now: now).description }),
            ("until", try until.map { try DurationParser.since($0, now: now, flag: "--until").description }),
        ]
        let choice = [("route", try route.map { try RouteArgument.address($0).description }), ("grep", grep)]
        var writer = TaskLogPrinter(output: output, isTimed: true)
        writer.hasNoticesAmongLines = false
        writer.mayPrefix = false
        if follow {
            var lines = TaskLogFollow(
                client: client, app: nil, query: [("follow", "true")] + choice, terminal: output.terminal)
            lines.endpoint = RouteAPI.logs
            try await lines.run(from: range, pause: { writer.flush() }) { try writer.write($0, $1) }
        } else {
            try await client.logs(
                app: nil, from: RouteAPI.logs, range + choice, timeout: .seconds(600), pause: { writer.flush() }
            ) { try writer.write($0, $1) }
        }
    }

}
