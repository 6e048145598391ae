// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ServiceList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List services.",
        discussion: """
            External services are listed in a separate table. Machine-readable output has
            either the services of apps or, with --external, the external services.
            """,
        examples: "service ls --app web")

    @Option("List only the services of this app.", valueName: "name") var app: String?
    @Flag(help: "List only external services.")
    var external = false
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let now = output.terminal.now()
        if external {
            let answer = try await client.call(ExternalServiceAPI.list, query: read.query)
            let items = answer.value.items
            return try output.show(answer, name: \.name, as: ExternalServiceText.table(items, now: now))
        }
        let services = try await client.call(ServiceAPI.list, query: [("app", app)] + read.query)
        var outside: [ExternalServiceView] = []
        if app == nil, !output.format.isForPrograms {
            outside = try await client.call(ExternalServiceAPI.list, query: read.query).value.items
        }
        try output.show(json: services.body, names: services.value.items.map(\.name)) { style in
            let own = AppText.services(services.value.items).rendered(style)
            return outside.isEmpty ? own : "\(own)\n\(ExternalServiceText.table(outside, now: now).rendered(style))"
        }
        if let first = services.value.items.first {
            output.next("service info \(first.name) --app \(first.app)", afterReading: true)
        }
    }
}
