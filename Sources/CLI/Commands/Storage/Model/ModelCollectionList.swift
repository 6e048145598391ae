// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ModelCollectionCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "collection", abstract: "Browse curated collections of hub models.",
        subcommands: [ModelCollectionList.self])
}

struct ModelCollectionList: WatchableVerb {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "ls", abstract: "List curated collections of hub models.", example: "model collection ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions

    func show() async throws {
        let output: Output = try global.result()
        let found: Answer<ItemList<HubCollectionView>> = try await global.client().call(HubAPI.collections)
        var table: Table = Table(["COLLECTION", "MODEL", "TASK", "RUNTIMES"])
        for collection in found.value.items {
            table.rows += collection.models.map {
                [Cell(collection.name), Cell($0.model), Cell($0.task), .list($0.runtimes)]
            }
        }
        let names: [String] = found.value.items.flatMap(\.models).map(\.model)
        try output.show(found, names: names, as: table)
        if let first = names.first { output.next("model info \(first)", afterReading: true) }
    }
}
