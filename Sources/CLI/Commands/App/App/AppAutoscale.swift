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
        verb: "autoscale", abstract: "Configure autoscaling for an app.",
        discussion: """
            Adds replicas within 30 seconds of higher load and removes them after five
            minutes of lower load. The replica count does not change during a rollout, and
            deploys keep the current count. Without flags, shows the current settings. With
            flags, changes only those settings. If you set several targets, the one that
            needs the most replicas is used.

            Only requests that arrive through a domain are counted. An app that is scaled
            to zero starts on the next request to its domain; that request waits up to a
            minute. Connections to published ports do not start it.

            With --command, the command runs every ten seconds in a container of the app.
            Its last line of output must be a number, such as a queue length. While the
            command fails, the replica count does not change. With --command-in, it can
            also start a service that is scaled to zero.

            To scale CPU and memory instead, see `hivemind app autosize`.
            """,
        examples: "app autoscale web --min 2 --max 10 --cpu 70", "app autoscale web --min 2 --max 10 --requests 50",
        "app autoscale web --min 0 --max 3 --idle 30m",
        "app autoscale worker --max 9 --command 'redis-cli -h q llen jobs' --per-replica 10", "app autoscale web --off")

    @OptionGroup var app: AppNameArgument
    @Option("Minimum number of replicas (default: 1); 0 scales to zero when idle.", valueName: "n") var min: Int?
    @Option("Maximum number of replicas.", valueName: "n") var max: Int?
    @Option(
        "Target CPU usage per replica, as a percentage of its CPU limit, or of one core if it has no limit.",
        valueName: "percent")
    var cpu: Int?
    @Option("Target memory usage per replica, as a percentage of its memory limit.", valueName: "percent")
    var memory: Int?
    @Option("Target requests per second per replica, counted on the app's domains.", valueName: "n") var requests: Int?
    @Option(help: "Scale on a custom metric: the number in the last line of this command's output.")
    var command: String?
    @Option("Target value of the --command metric per replica.", valueName: "n") var perReplica: Int?
    @Option("Service in whose container --command runs (default: the scaled service).", valueName: "name")
    var commandIn: String?
    @Option("Scale to zero after this time without a request; needs --min 0 (default: 10m).", valueName: "time")
    var idle: String?
    @Flag(help: "Turn off autoscaling and keep the current replica count.")
    var off = false
    @Option(
        "Service to autoscale, same as APP/SERVICE (default: the only service, or the one with the app's name).",
        valueName: "name")
    var service: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let word = try app.required()
        let part = try ServiceChoice.parts([word], service: self.service)?.first
        let (name, service) = (part?.app ?? word, part?.service)
        let (client, output) = try global.connect(scope)
        if off {
            let reply = try await client.send(AppAPI.deleteAutoscale, name, query: [("service", service)])
            try output.report(reply, name: name, "autoscaling of `\(name)` is off; the replica count is unchanged")
            return output.next("app scale \(name) N")
        }
        guard isChange else {
            let rules = try await client.call(AppAPI.getAutoscale, name)
            let table = Table(
                ["SERVICE", "REPLICAS", "MIN", "MAX", "CPU", "MEMORY", "REQUESTS", "COMMAND", "SLEEPS AFTER"],
                of: rules.value.items
            ) { rule in
                [
                    Cell(rule.service), Cell(rule.replicas), Cell(rule.min), Cell(rule.max),
                    Cell(rule.cpuPercent.map { "\($0) %" }), Cell(rule.memoryPercent.map { "\($0) %" }),
                    Cell(rule.requestsPerSecond.map { "\($0)/s" }), Cell(Self.command(of: rule)),
                    Cell(rule.idleMilliseconds.map { DurationText.text(milliseconds: $0) }),
                ]
            }
            try output.show(rules, name: \.service, as: table)
            for rule in rules.value.items { Self.tell(rule, output) }
            if rules.value.items.isEmpty { output.next("app autoscale \(name) --min 2 --max 10 --cpu 70") }
            return
        }
        let answer = try await client.edit(AppAPI.getAutoscale, AppAPI.putAutoscale, name) { present in
            try rule(of: name, service: service, changing: present?.items ?? [])
        }
        try output.report(
            answer, name: name,
            "`\(name)` autoscales between \(answer.value.min) and \(plural(answer.value.max, "replica"))")
        Self.tell(answer.value, output)
        output.next("app autoscale \(name)", "stats \(name)")
    }

    private func rule(of name: String, service: String?, changing rules: [AutoscaleView]) throws -> AutoscaleRequest {
        let old =
            rules.first { $0.service == service ?? name } ?? (service == nil && rules.count == 1 ? rules.first : nil)
        guard let max = max ?? old?.max else {
            throw CLIError.usage(
                "--max is required: specify the maximum number of replicas", hint: "add --max 10, for example")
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
            throw CLIError.usage(
                "--command requires --per-replica, the target value per replica",
                hint: "add --per-replica 10, for example")
        }
        if rule.cpuPercent == nil, rule.memoryPercent == nil, rule.requestsPerSecond == nil, rule.command == nil {
            rule.cpuPercent = 70
        }
        return rule
    }

    private var isChange: Bool {
        [min, max, cpu, memory, requests, perReplica].contains { $0 != nil }
            || [idle, command, commandIn].contains { $0 != nil }
    }

    /// The daemon refuses the same, but in the words of the API.
    private static func idleMilliseconds(_ text: String, min: Int) throws(CLIError) -> Int64 {
        let milliseconds: Int64 = try DurationParser.milliseconds(text, flag: "--idle")
        guard milliseconds >= 60_000, milliseconds <= 604_800_000 else {
            throw CLIError.usage(
                "invalid --idle `\(text)`: must be between 1 minute and 1 week", hint: "use --idle 1m, for example")
        }
        guard min <= 0 else {
            throw CLIError.usage(
                "--idle has no effect with --min \(min): the app never scales to zero", hint: "add --min 0")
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
        return "\(part) per replica from \(words.joined(separator: " "))"
    }
}
