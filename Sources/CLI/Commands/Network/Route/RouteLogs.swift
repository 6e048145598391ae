// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RouteLogs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "logs", abstract: "Show the access log of routes.",
        discussion: """
            Each line shows the time the request finished, the client, user, method,
            requested URL, status, duration, bytes sent and the replica that responded. `-`
            marks a missing value. If the request failed, the last field gives the reason.
            Query strings are logged only for routes with --log-queries. With -o json, each
            line is a JSON document.

            Each node keeps the last 64 MiB of the log.
            """,
        examples: "route logs shop.example.com -f",
        "route logs shop.example.com/api --since 10m --grep ' 5[0-9][0-9] '", "route logs --tail 50")

    @Argument(
        help: ArgumentHelp(
            "Domain to show, with an optional path prefix (default: all routes).", valueName: "domain[/path]"),
        completion: .custom(completeNames))
    var route: String?
    @Flag("Follow the log and show new requests as they finish.", short: "f")
    var follow = false
    @Option("Number of recent requests to show, or `all`.", valueName: "lines", short: "n")
    var tail: TailCount?
    @Option("Show requests since this time: 10m, 2h or an RFC 3339 timestamp.", valueName: "when") var since: String?
    @Option("Show requests before this time: 10m, 2h or an RFC 3339 timestamp.", valueName: "when") var until: String?
    @Option("Show only lines that match this regular expression. Start it with (?i) to ignore case.", valueName: "re")
    var grep: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        guard !follow || until == nil else {
            throw CLIError.usage("cannot use -f with --until", hint: "remove one of the two flags")
        }
        let range = try LogQuery.range(tail: tail, since: since, until: until, grep: grep, now: output.terminal.now())
        let choice: Client.Query = [
            ("route", try route.map { try RouteArgument.address($0).description }), ("grep", grep),
        ]
        var writer = TaskLogPrinter(output: output, isTimed: true)
        writer.hasNoticesAmongLines = false
        writer.mayPrefix = false
        try await writer.show(client, from: RouteAPI.logs, range: range, choice: choice, follow: follow)
    }

}
