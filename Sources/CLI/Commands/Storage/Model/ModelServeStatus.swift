// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Model
internal import Projects

struct ModelServeStatus: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show the status of served models.",
        discussion: """
            Shows each model's version, state, replicas and address, and the reason if it
            is not ready. For installed weights, run `hivemind model ls` or `model info`.
            """,
        examples: "model status", "model status chat", "model status chat --definition > chat.yaml")

    @OptionGroup var model: NameArgument
    @Flag(help: "Print the model's definition, which `model apply` accepts, instead of its status.")
    var definition: Bool = false
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        guard definition || model.name != nil || model.nameOption != nil else { return try await list(client, output) }
        let name = try model.required("model")
        let found = try await ModelServeApp.find(name, client)
        guard !definition else { return try showDefinition(of: found.app, output) }
        let rows: [ServedModelView] = try await Self.models(among: [found.app], client)
        guard let row = rows.first else { throw ModelServeApp.noModel(name) }
        try output.show(encoding: row, names: [row.name]) { style in
            var block = Block()
            block.add("model", row.key)
            block.add("state", row.state, row.paint)
            block.add("why", row.reason?.message)
            block.add("version", row.version)
            block.add("replicas", "\(row.count) ready")
            block.add("address", row.address)
            block.add("runtime", "\(row.runtime), \(row.image)")
            block.add("weights", row.weights.map { $0 + (row.file.map { " (\($0))" } ?? "") } ?? row.fetch)
            block.add("context", row.context.map { "\($0) tokens" })
            return block.rendered(style)
        }
        if let hint = row.reason?.hint { output.note("hint: \(hint.printable)") }
        output.next(row.state == "inactive" ? "model activate \(name)" : "logs \(name) -f", afterReading: true)
    }

    private func showDefinition(of app: AppView, _ output: Output) throws {
        let definitions: [ServedModelDefinition] = CurrentApp.specs(of: app).compactMap { ServedModelDefinition($0) }
        guard let content = definitions.first(where: { $0.name == app.name })?.fileContent else {
            throw CLIError(
                .conflict, "model `\(app.name)` has no definition, because its app's name or command was changed",
                hint: "run `hivemind app info \(app.name)\(scope.flag)` to see its settings")
        }
        let text: String = try JSONText.yaml(content)
        try output.show(json: Array(content.jsonText.utf8), names: [app.name]) { _ in text }
    }

    /// An app keeps the number of a release that it has gone back from: then the daemon says which version runs.
    private static func models(among apps: [AppView], _ client: Client) async throws -> [ServedModelView] {
        var rows: [ServedModelView] = apps.compactMap { ServedModelView($0) }
        guard apps.contains(where: { $0.rollout?.state == .rolledBack && ServedModelView($0) != nil }) else {
            return rows
        }
        let told = try await client.call(ModelAPI.list)
        for model in told.value.items {
            guard let place = rows.firstIndex(where: { $0.key == model.key }) else { continue }
            rows[place].version = model.version
        }
        return rows
    }

    private func list(_ client: Client, _ output: Output) async throws {
        let apps = try await client.call(AppAPI.list)
        let rows: [ServedModelView] = try await Self.models(among: apps.value.items, client)
        let table = Table(
            ["MODEL", "RUNTIME", .right("VERSION"), "STATE", "READY", "ADDRESS", "WHY"], of: rows
        ) { row in
            [
                Cell(row.key), Cell(row.runtime), Cell(row.version), Cell(row.state, row.paint), Cell(row.count),
                Cell(row.address), Cell(row.reason?.message),
            ]
        }
        let list = ItemList(items: rows, index: apps.value.index)
        try output.show(encoding: list, names: rows.map(\.name)) { table.rendered($0) }
        if rows.isEmpty { output.next("model init > chat.yaml", afterReading: true) }
    }
}

extension ServedModelView {
    fileprivate var key: String { ObjectKey(namespace: namespace, name: name).description }
    fileprivate var count: String { "\(replicas.ready)/\(replicas.desired)" }
    fileprivate var paint: Paint { state == "inactive" ? .dim : .state(state) }
}
