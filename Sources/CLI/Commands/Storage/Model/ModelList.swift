// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List installed models.", example: "model ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let found = try await global.client(scope).call(WeightsAPI.list, query: read.query)
        let (models, now) = (found.value.items, output.terminal.now())
        let table = Table(
            [
                "NAME", .namespace(models.map(\.namespace)), "MODEL", .wide("COMMIT"), .right("SIZE"), "STATE", "NODES",
                "USED BY", "AGE",
            ], of: models
        ) { model in
            [
                Cell(model.name), Cell(model.namespace), Cell(model.model), Cell(String(model.commit.prefix(12))),
                .bytes(model.sizeBytes), ModelText.state(model),
                .list(model.volumes.map(\.node)), .list(model.users),
                .age(model.createdAt, now: now),
            ]
        }
        try output.show(found, name: \.name, as: table)
        output.next(models.first.map { "model info \($0.name)" } ?? "model search WORD", afterReading: true)
    }
}
