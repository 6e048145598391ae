// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
public import HopsStorage

public let modelHandlers: [Handler] = [
    Handler(ModelOperations.list) { _, context in
        try context.store.list(RegisteredModel.self).map(context.store.withAliases)
    },
    Handler(ModelOperations.get) { try $1.store.model($0) },
    Handler(ModelOperations.register, perform: register),
    Handler(ModelOperations.file, perform: exportFile),
    Handler(ModelOperations.features) { try $1.store.model($0).features(in: $1.store) },
    Handler(ModelOperations.delete) { try $1.store.deleteModel($0) },
    Handler(ModelOperations.setAlias) { try $1.store.setAlias($0) },
    Handler(ModelOperations.deleteAlias) { try $1.store.deleteAlias($0) },
]

private func register(_ request: RegisterModelRequest, _ context: StoreContext) throws -> RegisteredModel {
    // Claiming the uploads first removes them even if the request is invalid.
    let sources = try request.files.map { try context.path(of: $0.upload) }
    let programSource = try request.programFile.map { try context.path(of: $0.upload) }
    var request = request
    if let table = request.inputExampleTable { request.inputExample = try firstRow(of: table, in: context) }
    var model = try request.model()
    guard !sources.isEmpty else { throw HopsError(.invalid, "the model has no files") }
    try ModelFile.check(paths: request.files.map(\.path))
    let parents = try request.featureView.map {
        try model.setProvenance(view: $0, datasetVersion: request.trainingDatasetVersion, in: context)
    }

    let directory = try context.scratchPath()
    func copy(_ source: String, as path: String, to target: String) throws -> ModelFile {
        try Files.ensureDirectory(Files.parent(target))
        return try ModelFile(path: path, savingTo: target) { try Files.read(source, each: $0) }
    }
    model.files = try zip(request.files, sources).map { try copy($1, as: $0.path, to: "\(directory)/files/\($0.path)") }
    if let file = request.programFile, let programSource {
        try ModelFile.check(paths: [file.path])
        model.programFile = try copy(programSource, as: file.path, to: directory + "/program")
    }
    model = try context.store.addModel(model, parents: parents ?? [], files: directory)
    model.warnings = context.warnings.nonEmpty
    return model
}

private func firstRow(of file: FileReference, in context: StoreContext) throws -> Value {
    let table = try readTable(file, fields: [], in: context)
    guard let row = try context.engine.query("FROM \(Engine.parquet([table.path])) LIMIT 1").objects.first else {
        throw HopsError(.invalid, "the input example `\(file.name)` has no rows", hint: "add a row below the header")
    }
    return row
}

private func exportFile(_ request: ModelFileRequest, _ context: StoreContext) throws -> FileReference {
    let model = try context.store.model(request.reference)
    let directory = context.store.directory(of: model)
    guard let path = request.path else {
        guard let program = model.programFile else {
            throw HopsError(.notFound, "model `\(model.reference)` has no training program")
        }
        return try context.export(directory + "/program", name: program.path)
    }
    guard model.files.contains(where: { $0.path.utf8.elementsEqual(path.utf8) }) else {
        throw HopsError(
            .notFound, "model `\(model.reference)` has no file `\(path)`",
            hint: HopsError.hint(for: path, among: model.files.map(\.path)))
    }
    return try context.export("\(directory)/files/\(path)", name: path)
}
