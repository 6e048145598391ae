// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

public struct ModelCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "model", abstract: "Manage the model registry.",
        subcommands: [
            ModelList.self, ModelInfo.self, ModelRegister.self, ModelDownload.self, ModelAlias.self, ModelDelete.self,
        ])

    public init() {}
}

struct ModelList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List models.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let models = try global.client().call(ModelOperations.list, Empty())
        let aliases = models.contains { $0.aliases != nil } ? ["ALIASES"] : []
        try global.output.list(models, ["NAME", "VERSION", "FRAMEWORK", "CREATED", "DESCRIPTION"] + aliases) { model in
            let cells: [String] = [
                model.name, "\(model.version)", model.framework, "\(model.created)", model.description,
            ]
            return cells + aliases.map { _ in model.aliases?.listed ?? "" }
        }
    }
}

struct ModelInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the details, metrics and files of a model.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let model = try client.call(ModelOperations.get, target.reference)
        let output = global.output
        guard !output.isJSON else { return try output.json(model) }
        func columns(_ list: [ModelSchema.Column]?) -> String? { list?.map { "\($0.name):\($0.type)" }.listed }
        let versions = try client.call(ModelOperations.list, Empty()).filter { $0.name == model.name }
        let details: [(String, String?)] = [
            ("Name", model.name), ("Version", "\(model.version)"), ("ID", "\(model.id)"),
            ("Aliases", model.aliases?.listed), ("Framework", model.framework),
            ("Description", model.description.nonEmpty),
            ("Created", "\(model.created)"),
            ("Metrics", model.metrics.members?.map { "\($0.name)=\($0.value.plainText)" }.listed),
            ("Inputs", columns(model.modelSchema?.inputs)), ("Outputs", columns(model.modelSchema?.outputs)),
            ("Input example", model.inputExample?.json), ("Program", model.program),
            ("Feature view", model.featureView?.description),
            ("Training dataset", model.trainingDatasetVersion.map { "version \($0)" }),
            ("All versions", versions.map { "\($0.version)" }.listed),
        ]
        try output.details(details)
        try output.line("")
        try output.list(model.files, ["FILE", "BYTES", "SHA256"]) { [$0.path, "\($0.size)", $0.sha256] }
    }
}

struct ModelDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a version of a model and its files.")
    @OptionGroup var target: NameAndOnlyVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let model = try global.client().call(ModelOperations.delete, target.reference)
        try global.output.done(model, "Deleted model \(model)")
    }
}
