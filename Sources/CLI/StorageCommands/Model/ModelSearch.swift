// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelSearch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search", abstract: "Search models on a hub, the most used first.",
        discussion: """
            A node asks the hub, so that only nodes have to reach it. While the hub is
            silent, it shows what a node was told last.

            Examples:
              hivemind model search qwen3
              hivemind model search embedding --limit 50
            """)

    @Argument(help: "Words to look for.")
    var query: [String] = []
    @Option(help: ArgumentHelp("Show so many (default 20, at most 100).", valueName: "number"))
    var limit: Int?
    @OptionGroup var hub: HubOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        guard !query.isEmpty else {
            throw CLIError.usage("search for what? no word is given", hint: "write `hivemind model search qwen3`")
        }
        guard (1...100).contains(limit ?? 20) else {
            throw CLIError.usage("--limit \(limit ?? 0) is not within 1 to 100", hint: "search for more words")
        }
        let output = try global.result()
        let request = HubSearchRequest(
            query: query.joined(separator: " "), limit: limit, endpoint: try hub.address(output.terminal),
            token: hub.token(output.terminal))
        let found = try await global.client()
            .call(HubAPI.search, body: request)
        let models = found.value.items
        let table = Table(
            ["MODEL", "TASK", Table.Column("DOWNLOADS", right: true), Table.Column("LIKES", right: true), "ACCESS"],
            models.map { model in
                [
                    Cell(model.model), Cell(model.task), Cell(model.downloads.map { "\($0)" }),
                    Cell(model.likes.map { "\($0)" }), Cell(model.isGated.map { $0 ? "gated" : "open" }),
                ]
            })
        try output.show(json: found.body, names: models.map(\.model)) { table.rendered($0) }
        ModelText.note(found.value.answeredAt, output)
        if let first = models.first { output.next("model info \(first.model)", afterReading: true) }
    }
}
