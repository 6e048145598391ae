// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct ModelAlias: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alias", abstract: "Name versions of a model, such as production.",
        subcommands: [ModelAliasSet.self, ModelAliasDelete.self])
}

struct ModelAliasSet: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Create an alias, or move it to another version.",
        discussion: """
            Other commands then accept NAME@ALIAS as the name of the model.

            Example:
              hops model alias set delays production --version 3
              hops deployment create delays@production
            """)
    @OptionGroup var target: NameAndVersion
    @Argument(help: "Alias.") var alias: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let request = ModelAliasRequest(name: target.name, alias: alias, version: target.version)
        let model = try client.call(ModelOperations.setAlias, request)
        try global.output.done(model, "Set the alias \(alias) to model \(model.reference)")
        for deployment in try client.call(DeploymentOperations.list, Empty())
        where deployment.spec.modelName == model.name && deployment.spec.modelAlias == Name.folded(alias)
            && deployment.spec.modelVersion != model.version
        {
            Output.note(
                "deployment \(deployment.name) still serves \(deployment.spec.model); "
                    + "`hops deployment update \(deployment.name)` rolls out \(model.reference)")
        }
    }
}

struct ModelAliasDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete an alias. Its version of the model stays.")
    @Argument(help: "Name.") var name: String
    @Argument(help: "Alias.") var alias: String
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let model = try global.client().call(ModelOperations.deleteAlias, ModelAliasRequest(name: name, alias: alias))
        try global.output.done(model, "Deleted the alias \(alias) of model \(model.reference)")
    }
}
