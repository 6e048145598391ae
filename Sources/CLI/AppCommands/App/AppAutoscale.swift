// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct AppAutoscale: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "autoscale", abstract: "Let the number of replicas follow what they use.",
        discussion: """
            More come within half a minute of being needed, fewer after five quiet minutes,
            and none while a release is on its way. Deploys keep the number there is.
            Without flags it shows what holds; with some, the rest stays. Of several
            measures the one that needs most replicas counts. Requests are those that come
            by domains. What sleeps wakes with the next request of its domain, which waits
            up to a minute for it; published ports wake nobody.

            A command runs every ten seconds in a container of the app, and the last line
            it prints is a number, as that of jobs that wait. While it fails the number of
            replicas stays. With --command-in it wakes a service that sleeps, too.

            Examples:
              hivemind app autoscale web --min 2 --max 10 --cpu 70
              hivemind app autoscale web --min 2 --max 10 --requests 50
              hivemind app autoscale web --min 0 --max 3 --idle 30m
              hivemind app autoscale worker --max 9 --command 'redis-cli -h q llen jobs' --per-replica 10
              hivemind app autoscale web --off
            """)

    @OptionGroup var app: AppNameArgument
    @Option(help: ArgumentHelp("Replicas at least (default 1); with 0 it sleeps when nobody asks.", valueName: "n"))
    var min: Int?
    @Option(help: ArgumentHelp("Replicas at most.", valueName: "n"))
    var max: Int?
    @Option(
        help: ArgumentHelp(
            "So much of the processors a replica may use, or of one where it has no limit.", valueName: "percent"))
    var cpu: Int?
    @Option(help: ArgumentHelp("So much of its memory limit.", valueName: "percent"))
    var memory: Int?
    @Option(help: ArgumentHelp("So many requests of its domains, a second and replica.", valueName: "n"))
    var requests: Int?
    @Option(help: ArgumentHelp("Follow the number that this prints, in its last line.", valueName: "line"))
    var command: String?
    @Option(help: ArgumentHelp("So much of that number for each replica.", valueName: "n"))
    var perReplica: Int?
    @Option(
        help: ArgumentHelp("Service in whose container it runs (default the one that is scaled).", valueName: "name"))
    var commandIn: String?
    @Option(help: ArgumentHelp("With --min 0: sleep after so long without a request (default 10m).", valueName: "time"))
    var idle: String?
    @Flag(help: "Leave the number as it is from now on.")
    var off = false
    @Option(
        help: ArgumentHelp("Service of the app (default its only one, or the one named like it).", valueName: "name"))
    var service: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try app.required()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        if off {
            let reply = try await client.send(AppAPI.deleteAutoscale, name, query: [("service", service)])
            try output.show(json: reply.body, names: [name]) { _ in "`\(name)` keeps its replicas as they are\n" }
            return output.next("app scale \(name) N")
        }
        guard isChange else {
            let rules = try await client.call(AppAPI.getAutoscale, name)
            let table = Table(
                ["SERVICE", "REPLICAS", "MIN", "MAX", "CPU", "MEMORY", "REQUESTS", "COMMAND", "SLEEPS AFTER"],
                rules.value.items.map { rule in
                    [
                        Cell(rule.service), Cell("\(rule.replicas)"), Cell("\(rule.min)"), Cell("\(rule.max)"),
                        Cell(rule.cpuPercent.map { "\($0) %" }), Cell(rule.memoryPercent.map { "\($0) %" }),
                        Cell(rule.requestsPerSecond.map { "\($0)/s" }), Cell(Self.command(of: rule)),
                        Cell(rule.idleMilliseconds.map { DurationText.text(milliseconds: $0) }),
                    ]
                })
            try output.show(json: rules.body, names: rules.value.items.map(\.service)) { table.rendered($0) }
            for rule in rules.value.items { Self.tell(rule, output) }
            if rules.value.items.isEmpty { output.next("app autoscale \(name) --min 2 --max 10 --cpu 70") }
            return
        }
        let present = try await client.call(AppAPI.getAutoscale, name)
        let rules = present.value.items
        let old =
            rules.first { $0.service == service ?? name } ?? (service == nil && rules.count == 1 ? rules.first : nil)
        guard let max = max ?? old?.max else {
            throw CLIError.usage("how many replicas at most? --max is missing", hint: "--max 10")
        }
        var rule = AutoscaleRequest(
            service: service, min: min ?? old?.min ?? 1, max: max, cpuPercent: cpu ?? old?.cpuPercent,
            memoryPercent: memory ?? old?.memoryPercent, requestsPerSecond: requests ?? old?.requestsPerSecond)
        if let idle {
            rule.idleMilliseconds = try Self.idleMilliseconds(idle, min: rule.min)
        } else if rule.min == 0 {
            rule.idleMilliseconds = old?.idleMilliseconds
        }
        rule.command = command.map { ["/bin/sh", "-c", $0] } ?? old?.command
        rule.perReplica = perReplica ?? old?.perReplica
        rule.commandService = commandIn ?? old?.commandService
        if command != nil, rule.perReplica == nil {
            throw CLIError.usage("how much of what --command says is for one replica?", hint: "--per-replica 10")
        }
        if rule.cpuPercent == nil, rule.memoryPercent == nil, rule.requestsPerSecond == nil, rule.command == nil {
            rule.cpuPercent = 70
        }
        let answer = try await client.call(AppAPI.putAutoscale, name, body: rule)
        try output.show(json: answer.body, names: [name]) { _ in
            "`\(name)` runs \(answer.value.min) to \(answer.value.max) replicas, as they are needed\n"
        }
        Self.tell(answer.value, output)
        output.next("app autoscale \(name)", "stats \(name)")
    }

    private var isChange: Bool {
        [min, max, cpu, memory, requests, perReplica].contains { $0 != nil }
            || [idle, command, commandIn].contains { $0 != nil }
    }

    /// The daemon refuses the same, but in the words of the API.
    private static func idleMilliseconds(_ text: String, min: Int) throws(CLIError) -> Int64 {
        let milliseconds: Int64 = try DurationParser.milliseconds(text, flag: "--idle")
        guard milliseconds >= 60_000, milliseconds <= 604_800_000 else {
            throw CLIError.usage("--idle `\(text)` is not within a minute to a week", hint: "--idle 1m")
        }
        guard min <= 0 else {
            throw CLIError.usage("--idle is of no use while --min is \(min): nothing sleeps", hint: "add --min 0")
        }
        return milliseconds
    }

    private static func tell(_ rule: AutoscaleView, _ output: Output) {
        guard let reason = rule.reason else { return }
        output.note("note: \(reason.message)")
        if let hint = reason.hint { output.note("hint: \(hint)") }
    }

    /// `10 of redis-cli llen jobs`
    private static func command(of rule: AutoscaleView) -> String? {
        guard let command = rule.command, let part = rule.perReplica else { return nil }
        let words = command.count == 3 && command[1] == "-c" ? [command[2]] : command
        return "\(part) of \(words.joined(separator: " "))"
    }
}
