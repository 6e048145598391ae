// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AlertList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List alerts.",
        discussion: """
            Alerts fire for apps that have too few replicas, crash repeatedly or run out of
            memory, and for unreachable nodes, disks that are filling up, expiring
            certificates, schedules whose last job failed, and a cluster that would lose
            quorum if one more voter failed. `hivemind alert rule ls` lists all rules.
            An alert that another one causes is indented below it.
            With --namespace, alerts about nodes and the cluster are still listed.
            """,
        examples: "alert ls")

    @Flag(help: "Include resolved alerts.")
    var all = false
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let alerts = try await client.call(AlertAPI.list, query: [("all", all ? "true" : nil)] + read.query)
        let now = output.terminal.now()
        let shown = alerts.value.items
        try output.show(json: alerts.body, names: shown.map(\.id)) { style in
            guard !shown.isEmpty else { return "no active alerts\n" }
            let rows: [[Cell]] = shown.map { alert in
                [
                    Cell((alert.causedBy == nil ? "" : "  ") + alert.id, alert.endedAt == nil ? .bad : .dim),
                    .age(alert.since, now: now),
                    Cell(Self.state(alert, now: now)), Cell(alert.message),
                ]
            }
            return Table(["ID", "SINCE", "STATE", "WHAT"], rows).rendered(style)
        }
        var seen: Set<Hint> = []
        // The fix of its cause also ends a consequence, so only its own actions are worth a line.
        let advised = shown.filter { $0.endedAt == nil && ($0.causedBy == nil || $0.actions != nil) }
        let hints = advised.compactMap(\.advice).filter { seen.insert($0).inserted }
        for hint in hints.prefix(10) {
            let lines = hint.lines.map(\.printable)
            output.note("hint: " + lines.joined(separator: "\n      "))
        }
        if hints.count > 10 { output.note("hint: add `-o yaml` to see the hints of all alerts") }
    }

    private static func state(_ alert: AlertView, now: Timestamp) -> String {
        if alert.endedAt != nil { return "resolved" }
        if let until = alert.silencedUntil, until > now { return "silenced" }
        return alert.ackedBy.map { "acknowledged by \($0)" } ?? "open"
    }
}
