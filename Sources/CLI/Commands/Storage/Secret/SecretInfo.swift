// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecretInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show a secret's versions and the apps that use them.",
        example: "secret info db-password")

    @OptionGroup var secrets: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try secrets.required("secret")
        let output = try global.result(scope)
        try await EachOf.show(names, output) { name in
            let view = try await global.client(scope).call(SecretAPI.get, name, query: read.query)
            let now = output.terminal.now()
            var block = Block()
            block.add("secret", view.value.name)
            block.add("namespace", view.value.namespace)
            block.add("used by", view.value.usedBy.isEmpty ? "no app" : view.value.usedBy.joined(separator: ", "))
            if let source: SecretSourceView = view.value.source {
                block.add("source", "\(source.kind) \(source.url)")
                block.add("field", source.field)
                block.add("refresh", "every \(source.refresh)")
                block.add("failing since", source.failingSince?.description)
                block.add("error", source.error)
            }
            block.add(
                "versions",
                Table(["VERSION", "AGE", "USED BY"], of: view.value.versions) { version in
                    [
                        Cell(version.version), .age(version.createdAt, now: now),
                        .list(version.usedBy),
                    ]
                })
            try output.show(view, names: [name], as: block)
            VersionNote.show(output)
            output.next("secret set \(name)", afterReading: true)
        }
    }
}
