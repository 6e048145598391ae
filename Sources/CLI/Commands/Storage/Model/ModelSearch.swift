// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelSearch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "search", abstract: "Search for models on a hub, most downloaded first.",
        discussion: """
            The search runs on a node, so only nodes need access to the hub. If the hub is
            unreachable, cached results are shown.
            """,
        examples: "model search qwen3", "model search embedding --limit 50")

    @Argument(help: "Search terms.")
    var query: [String] = []
    @Option("Maximum number of results, up to 100 (default: 20).", valueName: "number") var limit: Int?
    @Flag(help: "Show only models that a built-in runtime can serve.")
    var compatible: Bool = false
    @OptionGroup var hub: HubOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        guard !query.isEmpty else {
            throw CLIError.usage(
                "no search term specified", hint: "add a search term, as in `hivemind model search qwen3`")
        }
        guard (1...100).contains(limit ?? 20) else {
            throw CLIError.usage(
                "invalid --limit \(limit ?? 0): expected 1 to 100", hint: "add search terms to narrow the results")
        }
        let output = try global.result()
        var request = HubSearchRequest(
            query: query.joined(separator: " "), limit: limit, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        request.compatibleOnly = compatible ? true : nil
        let found = try await global.client()
            .call(HubAPI.search, body: request)
        let models = found.value.items
        let table = Table(
            [
                "MODEL", "TASK", .right("DOWNLOADS"), .right("LIKES"), "ACCESS", "RUNTIMES",
            ],
            models.map { model in
                [
                    Cell(model.model), Cell(model.task), Cell(model.downloads.map { "\($0)" }),
                    Cell(model.likes.map { "\($0)" }), Cell(model.isGated.map { $0 ? "gated" : "open" }),
                    .list(model.runtimes),
                ]
            })
        try output.show(found, names: models.map(\.model), as: table)
        ModelText.note(found.value.answeredAt, output)
        if let first = models.first { output.next("model info \(first.model)", afterReading: true) }
    }
}
