// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SecretList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List secrets, without their values.", example: "secret ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let secrets = try await global.client(scope).call(SecretAPI.list, query: read.query)
        let items = secrets.value.items
        let now = output.terminal.now()
        var table = Table(["NAME", .namespace(items.map(\.namespace)), "VERSION", "AGE", "USED BY", .wide("SOURCE")])
        table.columns[5].isWide = items.allSatisfy { $0.source == nil }
        table.rows = items.map { secret in
            [
                Cell(secret.name), Cell(secret.namespace), Cell(secret.version),
                .age(secret.updatedAt, now: now), .list(secret.usedBy),
                Cell(secret.source.map { $0.error == nil ? $0.kind : "\($0.kind) (failing)" }),
            ]
        }
        try output.show(secrets, name: \.name, as: table)
        guard let first = items.first else { return output.next("secret set NAME") }
        VersionNote.show(output)
        output.next("secret info \(first.name)", afterReading: true)
    }
}
