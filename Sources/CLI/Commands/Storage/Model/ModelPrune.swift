// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelPrune: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "prune", abstract: "Remove failed and unused models.",
        discussion: """
            Keeps models that an app needs for a rollback and models that are still
            downloading. Lists the models to remove, then asks for confirmation.
            """,
        examples: "model prune", "model prune --dry-run")

    @Flag(help: "List the models that would be removed, without removing them.")
    var dryRun = false
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let found = try await client.call(WeightsAPI.list)
        let unused = found.value.items.filter(Self.isUnused)
        let table = Table(["NAME", "MODEL", .right("SIZE"), "STATE", "NODES"], of: unused) { model in
            [
                Cell(model.name), Cell(model.model), .bytes(model.sizeBytes), ModelText.state(model),
                .list(model.volumes.map(\.node)),
            ]
        }
        guard !unused.isEmpty, !dryRun else {
            try output.show(encoding: ItemList(items: unused, index: found.value.index), names: unused.map(\.name)) {
                unused.isEmpty ? "nothing to remove\n" : table.rendered($0)
            }
            if !unused.isEmpty, !output.format.isForPrograms {
                output.terminal.note("would remove \(plural(unused.count, "model")); nothing was changed")
            }
            return
        }
        if !output.format.isForPrograms {
            output.terminal.writeError(Array(table.rendered(Style(usesColor: output.terminal.usesErrorColor)).utf8))
        }
        try output.terminal.confirm(
            "permanently remove \(unused.count == 1 ? "this model" : "these \(unused.count) models")", yes: yes)
        var removed: [WeightsView] = []
        for model in unused {
            do {
                _ = try await global.client(namespace: model.namespace)
                    .send(WeightsAPI.delete, model.name)
                removed.append(model)
            } catch let error as CLIError where error.exit == .conflict || error.exit == .notFound {
                // Used or removed meanwhile.
                output.note("note: model `\(model.name)` was not removed: \(error.message.printable)")
            }
        }
        try output.show(encoding: ItemList(items: removed, index: found.value.index), names: removed.map(\.name)) { _ in
            "removed \(plural(removed.count, "model"))\n"
        }
    }

    static func isUnused(_ model: WeightsView) -> Bool {
        !model.isUnderWay && !model.volumes.contains { $0.isNeeded || !$0.usedBy.isEmpty }
    }
}
