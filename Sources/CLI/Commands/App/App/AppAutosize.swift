// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct AppAutosize: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "autosize", abstract: "Configure vertical autoscaling of an app's CPU and memory.",
        discussion: """
            Applies the sizes of `hivemind app recommend` within your bounds, without
            restarting containers. Only a resource with a bound is changed. A size is
            raised within seconds, and lowered at the earliest five minutes after the last
            resize or deploy. If a node is too full, a rollout moves the tasks. Without
            flags, shows the current settings. With flags, changes only those settings.

            A resource that `hivemind app autoscale` targets keeps its size, except after
            an OOM kill. Quotas limit every resize. A deploy that repeats your earlier
            limits keeps the automatic size; a deploy with other limits replaces it.
            """,
        examples: "app autosize web --max-cpu 2 --min-memory 64m --max-memory 1g", "app autosize web --window 1h",
        "app autosize web --off")

    @OptionGroup var app: AppNameArgument
    @Option("Lowest CPU limit per replica (default: 0.05).", valueName: "cores") var minCpu: String?
    @Option("Highest CPU limit per replica (default: the largest node).", valueName: "cores") var maxCpu: String?
    @Option("Lowest memory limit per replica (default: 32m).", valueName: "size") var minMemory: String?
    @Option("Highest memory limit per replica (default: the largest node).", valueName: "size") var maxMemory: String?
    @Option("How far back metrics count, from 1m to 30d (default: 24h).", valueName: "time") var window: String?
    @Flag(help: "Turn off vertical autoscaling and keep the current size.")
    var off: Bool = false
    @Option("Service to size (default: the only service, or the one with the app's name).", valueName: "name")
    var service: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try app.required()
        let (client, output) = try global.connect(scope)
        let given: AutosizeRule = try flags()
        let isChange: Bool = given != AutosizeRule()
        if off {
            guard !isChange else {
                throw CLIError.usage("--off cannot be combined with bounds or --window", hint: "remove one of them")
            }
            let reply = try await client.send(SizingAPI.delete, name, query: [("service", service)])
            return try output.report(
                reply, name: name, "vertical autoscaling of `\(name)` is off; the size is unchanged")
        }
        guard isChange else { return try show(try await client.call(SizingAPI.list, name), of: name, output) }
        let services: [String] = try await client.call(AppAPI.get, name).value.services.map(\.name)
        let target: String = service ?? (services.count == 1 ? services[0] : name)
        let answer: Answer<AutosizeView> = try await client.edit(SizingAPI.list, SizingAPI.put, name) { present in
            let old: AutosizeView? = present?.items.first { $0.service == target }
            var rule: AutosizeRule = AutosizeRule(service: service)
            for resource in SizedResource.allCases {
                rule[min: resource] = given[min: resource] ?? old?.rule[min: resource]
                rule[max: resource] = given[max: resource] ?? old?.rule[max: resource]
            }
            rule.windowSeconds = given.windowSeconds ?? old?.rule.windowSeconds
            try checkingUsage { try rule.validate() }
            return rule
        }
        try output.report(
            answer, name: name,
            "`\(target == name ? name : "\(name)/\(target)")` is sized automatically: \(answer.value.rule.summary)")
        Self.tell(answer.value, output)
        output.next("app recommend \(name)", "app autosize \(name)")
    }

    static func windowSeconds(_ text: String) throws -> Int64 {
        let seconds: Int64 = try DurationParser.milliseconds(text, flag: "--window") / 1000
        try checkingUsage { try AutosizeRule.validate(window: seconds) }
        return seconds
    }

    private func flags() throws -> AutosizeRule {
        var rule: AutosizeRule = AutosizeRule()
        rule.minCpuMillis = try minCpu.map { Int64(try SizeParser.cpuMillis($0, flag: "--min-cpu")) }
        rule.maxCpuMillis = try maxCpu.map { Int64(try SizeParser.cpuMillis($0, flag: "--max-cpu")) }
        rule.minMemoryBytes = try minMemory.map { try SizeParser.bytes($0, flag: "--min-memory") }
        rule.maxMemoryBytes = try maxMemory.map { try SizeParser.bytes($0, flag: "--max-memory") }
        rule.windowSeconds = try window.map(Self.windowSeconds)
        return rule
    }

    private func show(_ answer: Answer<ItemList<AutosizeView>>, of name: String, _ output: Output) throws {
        let views: [AutosizeView] = answer.value.items.filter { service == nil || $0.service == service }
        let table: Table = Table(
            ["SERVICE", "CPU", "MEMORY", "BOUNDS", "WINDOW", "LAST RESIZE"], of: views
        ) { (view: AutosizeView) -> [Cell] in
            let sizes: [Cell] = SizedResource.allCases.map { Cell($0.size(in: view.resources).map($0.text)) }
            let rest: [Cell] = [
                Cell(view.rule.summary), Cell(Format.duration(seconds: view.rule.window)),
                Cell(view.resizedAt?.description),
            ]
            return [Cell(view.service)] + sizes + rest
        }
        try output.show(answer, names: views.map(\.service), as: table)
        for view in views { Self.tell(view, output) }
        if views.isEmpty { output.next("app autosize \(name) --max-cpu 2 --max-memory 1g") }
    }

    private static func tell(_ view: AutosizeView, _ output: Output) {
        for resource in view.horizontal {
            output.note(
                "note: horizontal autoscaling targets the \(resource.title) of `\(view.service)`, so its size stays"
                    + (resource == .memory ? " except after an OOM kill" : ""))
        }
        if let obstacle = view.obstacle { output.note("note: service `\(view.service)`: \(obstacle)") }
    }
}
