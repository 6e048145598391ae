// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import ResourceAPI

struct ResourceOwn: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "own", abstract: "Make a resource the owner of an app, or list the apps that it owns.",
        discussion: """
            An owned app is deleted with its owner; its named volumes stay. To make a
            resource own another resource, set `metadata.ownerReferences` in the other one.
            """,
        examples: "resource own website blog --app blog", "resource own website blog")

    @Argument(
        help: ArgumentHelp("The kind and the name of the owner.", valueName: "kind name"),
        completion: .custom(completeKinds))
    var words: [String]
    @Option("The app, in the namespace of the owner.", valueName: "name") var app: String?
    @Flag(help: "End the ownership, and keep the app.")
    var remove: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(scope),
            client: Client = global.client(scope)
        let given: ResourceWords = try ResourceWords(words), name: String = try given.single()
        if let app {
            let endpoint: EndpointDescription = remove ? ResourceAPI.disown.description : ResourceAPI.own.description
            _ = try await client.send(client.request(endpoint, [given.kind, name, app]))
        } else if remove {
            throw CLIError.usage("--remove requires an app", hint: "add --app NAME")
        }
        let answer: Answer<ItemList<OwnedApp>> = try await client.call(ResourceAPI.apps, given.kind, name)
        let apps: [OwnedApp] = answer.value.items
        let table: Table = Table(
            ["NAMESPACE", "APP", "OWNER"], apps.map { [Cell($0.namespace), Cell($0.name), Cell($0.owner)] })
        try output.show(answer, name: \.name, as: table)
    }
}
