// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import BaseText
package import CommandSupport
package import Console
internal import FoundationEssentials
internal import Model
internal import Parse

package struct EventsCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "events", abstract: "Stream cluster events until Ctrl-C.",
        discussion: """
            After a lost connection, the stream resumes without missing or repeating
            events. With --since, past events from `hivemind timeline` are printed first.
            With --after, the stream starts after that index, such as the `index` of a
            list. With -o json, each line is one JSON document.
            """,
        examples: "events", "events --since 10m --filter app=web", "events --kind app,task --after 1200 -o json")

    @Option("Show events after this index.", valueName: "index") package var after: String?
    @Option(
        "Show only events of these kinds: app, service, task, node, volume, config, job, cron, cluster, "
            + "model, hub.", valueName: "kind,…")
    package var kind: [String] = []
    @Option("Filter events by type or app (repeatable).", valueName: "key=value", short: "f")
    package var filter: [String] = []
    @Option("Show past events since this time first: 10m, 2h or an RFC 3339 time.", valueName: "time")
    package var since: String?
    @Option("Stop streaming events at this time.", valueName: "time") package var until: String?
    @OptionGroup package var part: ProjectServices
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption
    @OptionGroup package var read: ReadOption

    package init() {}

    /// Of what was, the last ones.
    private static let pastMax = 5_000

    package func run() async throws {
        let output = try global.result(scope)
        let terminal = output.terminal
        let now = terminal.now()
        let choice = try EventChoice(kinds: kind, filters: filter)
        let from = try since.map { try DurationParser.since($0, now: now) }
        let end = try until.map { try DurationParser.since($0, now: now, flag: "--until") }
        let isOver = end.map { $0 <= now } ?? false
        guard after == nil || from == nil && !isOver else {
            throw CLIError.usage(
                "--after cannot be combined with --since or --until", hint: "use either an index or a time")
        }
        let client = global.client(scope)
        let use = try await part.use(client, terminal)
        guard !isOver else {
            _ = try await tellPast(from, end, choice, client, output)
            return
        }

        let kinds: String? = choice.kinds.isEmpty ? nil : choice.kinds.joined(separator: ",")
        let query: [(String, String?)] = [("kind", kinds)] + read.query
        let watch = EventWatch(client: client, query: query, terminal: terminal)
        let left: Duration? = end.map { Duration.milliseconds($0 - now) }
        // Ctrl-C is how this command is meant to end.
        _ = try await terminal.untilInterrupted { [choice] in
            let start: String? = from == nil ? after : try await tellPast(from, end, choice, client, output)
            try await Self.within(left, terminal) {
                var choice = choice
                var tasks: Set<String> = []
                // Replayed events have no time, so --after keeps the indexes.
                let isDigest: Bool = Output.program == "mllm" && output.format == .table && after == nil
                var shown: [String: String] = [:]
                let live: () -> Void = {
                    if start != nil { output.note("note: end of past events; live events follow") }
                }
                try await watch.follow(after: start, live: live) { event, bytes in
                    if let use, !use.concerns(event, tasks: &tasks) { return }
                    guard choice.keeps(event) else { return }
                    guard isDigest else { return try Self.show(event, bytes, output) }
                    if let text = Self.news(event, shown: &shown) {
                        terminal.print("\(event.timestamp ?? terminal.now())  \(text.printable)")
                    }
                }
            }
        }
    }

    /// - Returns: the index after which events follow.
    private func tellPast(
        _ from: Timestamp?, _ end: Timestamp?, _ choice: EventChoice, _ client: Client, _ output: Output
    ) async throws -> String {
        var app = choice.apps.count == 1 ? choice.apps.first : nil
        if output.terminal.project != nil { app = try LocalProject.required(output.terminal) }
        let query: [(String, String?)] = [
            ("app", app), ("since", from?.description), ("until", end?.description), ("limit", "\(Self.pastMax)"),
        ]
        let past = try await client.call(EventAPI.timeline, query: query + read.query)
        if past.value.items.count == Self.pastMax {
            output.note("note: showing only the last \(Self.pastMax) past events; run `hivemind timeline` for others")
        }
        for item in past.value.items.reversed() where choice.keeps(item) {
            let json = Array(try JSON.encode(item))
            try output.stream(json: json, names: ["\(item.kind)/\(item.name)"]) {
                output.terminal.print(TimelineText.line(item, usesColor: output.terminal.usesColor))
            }
        }
        return "\(past.value.index)"
    }

    /// For so long at most; without a limit until it ends by itself.
    private static func within(
        _ limit: Duration?, _ terminal: Terminal, _ work: @escaping @Sendable () async throws -> Void
    ) async throws {
        guard let limit else { return try await work() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask { try await terminal.sleep(limit) }
            _ = try await group.next()
        }
    }

    private static func show(_ event: EventView, _ bytes: [UInt8], _ output: Output) throws {
        try output.stream(json: bytes, names: ["\(event.kind)/\(event.name)"]) {
            output.terminal.print(line(event, output))
        }
    }

    private static func line(_ event: EventView, _ output: Output) -> String {
        // What a job does has words of its own.
        var word: String = event.type.hasPrefix("job.") ? String(event.type.dropFirst(4)) : event.change.rawValue
        if ["model", "hub"].contains(event.kind) { word = event.type.printable }
        let isResize: Bool = event.type.hasPrefix("service.resize.")
        if isResize { word = event.type.hasSuffix(".limited") ? "limited" : "resized" }
        let paint: Paint =
            switch word {
            case "created", "started", "completed": .good
            case "deleted", "failed", "cancelled": .bad
            default: .plain
            }
        // A long word takes its room from the kind, so that names stay in their column.
        let kind: String = event.kind.padded(to: max(0, 7 - max(0, word.count - 7)))
        let index = "\(event.index)".padded(to: 8)
        let change = paint.applied(to: word.padded(to: 7), output.terminal.usesColor)
        let name = event.namespace.map { $0 == "default" ? event.name : "\($0)/\(event.name)" } ?? event.name
        var line = "\(index)  \(change)  \(kind)  \(name.printable)"
        if let detail = detail(event, isWide: output.format == .wide) { line += "  \(detail.printable)" }
        if isResize, let message = event.data?.member(["message"]).text { line += "  \(message.printable)" }
        return line
    }

    /// The line of `mllm runtime events`; nil if the event says nothing new.
    /// - Parameter shown: the last line about each object.
    private static func news(_ event: EventView, shown: inout [String: String]) -> String? {
        let name: String = event.namespace.map { $0 == "default" ? event.name : "\($0)/\(event.name)" } ?? event.name
        let subject: String = "\(event.kind) \(name)"
        if ["model", "hub"].contains(event.kind) {
            guard event.type != "model.status.updated" else { return nil }
            let error: String? = event.data?.member(["error"]).text
            return "\(subject): \(event.type)" + (error.map { ": \($0)" } ?? "")
        }
        if event.change == .deleted {
            shown[subject] = nil
            return event.kind == "task" ? nil : "\(subject): deleted"
        }
        let text: String? = detail(event, isWide: true)
        // An event without its object is followed by a newer one that has it.
        guard text != nil || ["volume", "config"].contains(event.kind) else { return nil }
        let line: String = "\(subject): \(text ?? event.change.rawValue)"
        return text != nil && shown.updateValue(line, forKey: subject) == line ? nil : line
    }

    /// What a person wants to see of the object without asking again.
    private static func detail(_ event: EventView, isWide: Bool) -> String? {
        switch event.object {
        case .app(let app): "\(app.status.rawValue) \(app.replicas.ready)/\(app.replicas.expected)"
        case .service(let service): "\(service.replicas.ready)/\(service.replicas.expected)"
        case .task(let task):
            "\(task.app) \(task.state)\(task.reason.map { ": \($0.message)" } ?? "")\(isWide ? " on \(task.node)" : "")"
        case .node(let node): node.state
        case .cluster(let cluster): plural(cluster.members.count, "member")
        case .job(let job): "\(job.state.rawValue)\(JobText.progress(job).map { " \($0)" } ?? "")"
        case .cron(let cron): cron.paused ? "paused" : cron.schedule
        case .volume, .config, nil: nil
        }
    }
}
