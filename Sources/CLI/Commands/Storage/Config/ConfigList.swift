// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ConfigList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List configs.", example: "config ls --prefix nginx/")

    @Option("List only configs whose names start with this prefix.", valueName: "text") var prefix: String?
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let configs = try await global.client(scope).call(ConfigAPI.list, query: [("prefix", prefix)] + read.query)
        let table = Table(
            ["NAME", .namespace(configs.value.items.map(\.namespace)), "VERSION", .right("SIZE")],
            of: configs.value.items
        ) { config in
            [
                Cell(config.name), Cell(config.namespace), Cell(config.version),
                .bytes(Int64(config.data.utf8.count)),
            ]
        }
        try output.show(configs, name: \.name, as: table)
        guard let first = configs.value.items.first else { return output.next("config set NAME VALUE") }
        VersionNote.show(output)
        output.next("config get \(first.name)", afterReading: true)
    }
}
