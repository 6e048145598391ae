// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Parse

package struct TimelineCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "timeline", abstract: "Show past events and who caused them.",
        discussion: """
            Lists events of the whole cluster in time order: deploys and their results,
            scaling, task failures, nodes that went down or came back, jobs and secrets.
            --at shows the ten minutes around a time.
            """,
        examples: "timeline", "timeline shop --since 2h", "timeline --at 03:10")

    @Argument(help: "Show only the events of this app.", completion: .custom(completeAppNames))
    package var app: String?
    @Option("Show events since this time: 10m, 2h or an RFC 3339 time.", valueName: "time") package var since: String?
    @Option(
        "Show events around this time: 03:10 (UTC, within the last 24 hours) or an RFC 3339 time.", valueName: "time")
    var at: String?
    @Option("Show at most this many of the most recent events.", valueName: "n", short: "n")
    package var limit: Int = 200
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    private static let aroundMilliseconds: Int64 = 300_000

    package func run() async throws {
        let output = try global.result(scope)
        let now = output.terminal.now()
        var from = try since.map { try DurationParser.since($0, now: now) }
        var until: Timestamp?
        if let at {
            let moment = try Self.moment(at, now: now)
            (from, until) = (moment + -Self.aroundMilliseconds, moment + Self.aroundMilliseconds)
        }
        let items = try await global.client(scope).call(
            EventAPI.timeline,
            query: [("app", app), ("since", from?.description), ("until", until?.description), ("limit", "\(limit)")]
                + read.query)
        // As one reads: what came last stands last.
        try output.show(items, name: \.name, as: TimelineText.table(items.value.items.reversed(), now: now))
        if items.value.items.isEmpty { output.note("no events in this time range") }
    }

    /// The last time clocks showed `03:10`, in UTC; or a whole time.
    static func moment(_ text: String, now: Timestamp) throws -> Timestamp {
        if let time = Timestamp(text) { return time }
        let parts = text.parts(between: ":").map { Int64($0) }
        guard (2...3).contains(parts.count), let hour = parts[0], let minute = parts[1],
            (0..<24).contains(hour), (0..<60).contains(minute), let second = parts.count == 3 ? parts[2] : 0,
            (0..<60).contains(second)
        else {
            throw CLIError.usage(
                "invalid --at `\(text)`: expected a time",
                hint: "use --at 03:10 or --at 2026-03-01T03:10:00Z; both are UTC")
        }
        let day: Int64 = 86_400_000
        let today = Timestamp(milliseconds: now.milliseconds / day * day + (hour * 3600 + minute * 60 + second) * 1000)
        return today > now ? today + -day : today
    }
}

/// What happened, as a person reads it.
enum TimelineText {
    private static func actor(of item: TimelineView) -> String? {
        item.actor.map { name in item.address.map { "\(name) from \($0)" } ?? name }
    }

    static func table(_ items: [TimelineView], now: Timestamp) -> Table {
        Table(["WHEN", .wide("TIME"), "WHO", "WHAT", "OF", "DETAIL"], of: items) { item in
            [
                Cell(Format.age(item.at, now: now).map { "\($0) ago" }), Cell(item.at.description),
                Cell(actor(of: item)), Cell(item.what, paint(item)), Cell(subject(item)), Cell(detail(item)),
            ]
        }
    }

    /// One of them among events, with its time first.
    static func line(_ item: TimelineView, usesColor: Bool) -> String {
        var line = "\(item.at)  \(paint(item).applied(to: item.what.printable, usesColor))  \(subject(item).printable)"
        if let actor = actor(of: item) { line += " by \(actor.printable)" }
        let detail = detail(item)
        return detail.isEmpty ? line : "\(line): \(detail.printable)"
    }

    private static func subject(_ item: TimelineView) -> String {
        let name = item.namespace.map { $0 == ObjectKey.defaultNamespace ? item.name : "\($0)/\(item.name)" }
        let subject = "\(item.kind) \(name ?? item.name)"
        guard item.kind == "task", item.what != "refused" else { return subject }
        // `web.2` says it already.
        let app = item.app ?? "?"
        let isSaid = item.name.hasPrefix("\(app).") || item.name.hasPrefix("\(app)/")
        return isSaid ? subject : "\(subject) of \(app)"
    }

    private static func detail(_ item: TimelineView) -> String {
        [item.times > 1 ? "\(item.times) times" : nil, item.detail].compactMap { $0 }.joined(separator: "; ")
    }

    private static func paint(_ item: TimelineView) -> Paint {
        if item.actor != nil { return .plain }
        switch item.what {
        case "released", "ready", "completed", "canary_well", "prepared", "switched", "issued", "renewed": return .good
        case "cancelled": return .dim
        default: return .bad
        }
    }
}
