// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ModelRefresh: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refresh", abstract: "Ask a hub again what nodes keep of its answers.",
        discussion: """
            Nodes keep what a hub said last, and `model search` and `model info` show it
            while the hub is silent. This renews it: of the models named, or of all that
            the node which answers was asked about.

            Examples:
              hivemind model refresh
              hivemind model refresh Qwen/Qwen3-0.6B
            """)

    @Argument(help: "OWNER/NAME on the hub; all that are known when left out.")
    var models: [String] = []
    @OptionGroup var hub: HubOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let request = HubRefreshRequest(
            models: models.isEmpty ? nil : models, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        let found = try await global.client()
            .call(HubAPI.refresh, body: request)
        let (items, now) = (found.value.items, output.terminal.now())
        var table = Table(["MODEL OR SEARCH", "REVISION", "COMMIT", "ANSWER", "AGE", "NOTE"])
        for item in items {
            let commit: String? = item.commit.map { String($0.prefix(12)) }
            table.rows.append([
                Cell(item.question), Cell(item.revision), Cell(commit), Self.answer(item),
                Cell(Format.age(item.answeredAt, now: now)), Cell(item.reason?.message),
            ])
        }
        let shown = table
        try output.show(json: found.body, names: items.map(\.question)) { shown.rendered($0) }
        if items.isEmpty { output.note("note: no answer of this hub is kept yet") }
        let failed = items.filter { $0.reason != nil }
        guard let reason = failed.first?.reason else { return }
        throw CLIError(
            .general, "\(failed.count) of \(items.count) answers were not renewed: \(reason.message)",
            hint: reason.hint ?? "run it again")
    }

    private static func answer(_ item: HubRefreshView) -> Cell {
        if item.reason != nil { return Cell(item.answeredAt == nil ? "none" : "old", .bad) }
        return Cell(item.isNew ? "new" : "as before", .good)
    }
}
