// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import Console
internal import Model
internal import Parse

package struct AuditCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Show or export the audit log.",
        subcommands: [AuditList.self, AuditExport.self])
}

struct AuditList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List audit log entries (admins only).",
        discussion: """
            The audit log records every change made through the API or CLI, and every
            command run or file copied in a container. It keeps up to 100,000 entries, and
            20,000 for each caller and kind of object. It is the same on every node, and
            cannot be edited. Writes of the same kind within one second may be combined
            into one entry.
            """,
        examples: "audit ls --since 24h")

    @Option("Show entries since this time: 10m, 2h or an RFC 3339 time.", valueName: "time") var since: String?
    @Option("Show at most this many of the most recent entries.", valueName: "n", short: "n")
    var limit: Int = 200
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let now = output.terminal.now()
        let from = try since.map { try DurationParser.since($0, now: now) }
        let items = try await global.client(scope)
            .call(EventAPI.audit, query: [("since", from?.description), ("limit", "\(limit)")] + read.query)
        try output.show(items, name: \.name, as: TimelineText.table(items.value.items.reversed(), now: now))
    }
}
