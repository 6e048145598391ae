// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ModelRefresh: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "refresh", abstract: "Refresh the cached model information from a hub.",
        discussion: """
            Nodes cache the hub's responses, and `model search` and `model info` use the
            cache when the hub is unreachable. This command refreshes the specified models,
            or everything that the connected node has cached.
            """,
        examples: "model refresh", "model refresh Qwen/Qwen3-0.6B")

    @Argument(help: "Models to refresh, as OWNER/NAME (default: all cached models).")
    var models: [String] = []
    @Flag(help: "Also fetch the hub's lists of the most downloaded models.")
    var top: Bool = false
    @OptionGroup var hub: HubOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        var request = HubRefreshRequest(
            models: models.nilIfEmpty, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        request.top = top ? true : nil
        let found = try await global.client()
            .call(HubAPI.refresh, body: request)
        let (items, now) = (found.value.items, output.terminal.now())
        var table = Table(["MODEL OR SEARCH", "REVISION", "COMMIT", "ANSWER", "AGE", "NOTE"])
        for item in items {
            let commit: String? = item.commit.map { String($0.prefix(12)) }
            table.rows.append([
                Cell(item.question), Cell(item.revision), Cell(commit), Self.answer(item),
                .age(item.answeredAt, now: now), Cell(item.reason?.message),
            ])
        }
        try output.show(found, names: items.map(\.question), as: table)
        if items.isEmpty { output.note("note: nothing is cached for this hub yet") }
        let failed = items.filter { $0.reason != nil }
        guard let reason = failed.first?.reason else { return }
        throw CLIError(
            .general,
            "cannot refresh \(failed.count) of \(plural(items.count, "cache entry", "cache entries")): "
                + "\(reason.message)",
            hint: reason.hint ?? "run the command again")
    }

    private static func answer(_ item: HubRefreshView) -> Cell {
        if item.reason != nil { return Cell(item.answeredAt == nil ? "none" : "old", .bad) }
        return Cell(item.isNew ? "new" : "unchanged", .good)
    }
}
