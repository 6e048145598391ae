// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
public import HopsStorage

public let modelHandlers: [Handler] = [
    Handler(ModelOperations.list) { _, context in try context.store.list(RegisteredModel.self) },
    Handler(ModelOperations.get) { request, context in try context.store.get(RegisteredModel.self, request) },
    Handler(ModelOperations.register, perform: register),
    Handler(ModelOperations.file, perform: exportFile),
    Handler(ModelOperations.features) { request, context in
        try context.store.get(RegisteredModel.self, request).features(in: context.store)
    },
    Handler(ModelOperations.delete, perform: delete),
]

private func register(_ request: RegisterModelRequest, _ context: StoreContext) throws -> RegisteredModel {
    // Claiming the uploads first removes them even if the request is invalid.
    let sources = try request.files.map { try context.path(of: $0.upload) }
    let programSource = try request.programFile.map { try context.path(of: $0.upload) }
    var model = try request.model()
    guard !sources.isEmpty else { throw HopsError(.invalid, "the model has no files") }
    try ModelFile.check(paths: request.files.map(\.path))
    let parents = try request.featureView.map {
        try model.setProvenance(view: $0, datasetVersion: request.trainingDatasetVersion, in: context.store)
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
    return try context.store.create(model, parents: parents ?? [], files: directory)
}

private func exportFile(_ request: ModelFileRequest, _ context: StoreContext) throws -> FileReference {
    let model = try context.store.get(RegisteredModel.self, Reference(request.name, version: request.version))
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

private func delete(_ request: Reference, _ context: StoreContext) throws -> Reference {
    let model = try context.store.get(RegisteredModel.self, request)
    let versions = try context.store.list(RegisteredModel.self, name: model.name).map { String($0.version) }
    guard request.version != nil || versions.count == 1 else {
        throw HopsError(
            .invalid, "model `\(model.name)` has several versions",
            hint: "choose one with --version: " + versions.joined(separator: ", "))
    }
    try context.store.delete([model])
    return model.reference
}
