// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// The state that all versions of a model share. It outlives them, so that a number never means other files.
struct ModelName: StoredRecord {
    static let kind = "model name"
    static let aliasesMax = 100

    struct Alias: Codable, Sendable {
        var name: String
        var version: Int
    }

    var id: Int64 = 0
    var name: String
    var version = 1
    var created = Timestamp(microseconds: 0)
    var aliases: [Alias] = []
    var deletedVersions: [Int] = []
}

extension FeatureStore {
    /// Finds a version by `NAME` or `NAME@ALIAS`, and adds its aliases. The default version is the newest.
    func model(_ reference: Reference) throws -> RegisteredModel {
        let (base, given) = reference.name.cut(at: "@")
        guard let given else { return try withAliases(get(RegisteredModel.self, reference)) }
        guard reference.version == nil else { throw HopsError(.invalid, "give either an alias or a version, not both") }
        let name = try get(RegisteredModel.self, Reference(base)).name
        let aliases = try modelName(name).aliases
        guard let alias = aliases.first(where: { $0.name == Name.folded(given) }) else {
            throw HopsError(
                .notFound, "model `\(name)` has no alias `\(given)`",
                hint: HopsError.hint(for: given, among: aliases.map(\.name))
                    ?? "set it with `hops model alias set \(name) \(given) --version N`")
        }
        return try withAliases(get(RegisteredModel.self, Reference(name, version: alias.version)))
    }

    func withAliases(_ model: RegisteredModel) throws -> RegisteredModel {
        var model = model
        let names = try modelName(model.name).aliases.filter { $0.version == model.version }.map(\.name).sorted()
        model.aliases = names.nonEmpty
        return model
    }

    /// Adds a version with a number that the model never had.
    func addModel(_ model: RegisteredModel, parents: [Int64], files: String) throws -> RegisteredModel {
        try changingModels {
            var model = model
            let deleted = try modelName(model.name).deletedVersions
            let existing = try list(RegisteredModel.self, name: model.name).map(\.version)
            if model.version == 0 { model.version = ((deleted + existing).max() ?? 0) + 1 }
            guard existing.contains(model.version) || !deleted.contains(model.version) else {
                throw HopsError(
                    .conflict, "model `\(model.name)` had a version \(model.version), and its number is not used again",
                    hint: "leave out --version")
            }
            return try create(model, parents: parents, files: files)
        }
    }

    func deleteModel(_ reference: Reference) throws -> Reference {
        try changingModels {
            let model = try model(reference)
            let isOnly = try list(RegisteredModel.self, name: model.name).count == 1
            if let alias = model.aliases?.first, isOnly || reference.version != nil || reference.name.containsBytes("@")
            {
                throw HopsError(
                    .conflict, "cannot delete model `\(model.reference)`: it has the alias `\(alias)`",
                    hint: "move the alias, or run `hops model alias delete \(model.name) \(alias)`")
            }
            // The number is recorded first. While its version exists, that has no effect.
            do {
                try changeModelName(model.name) {
                    if !$0.deletedVersions.contains(model.version) { $0.deletedVersions.append(model.version) }
                }
            } catch let error as HopsError where error.code == .diskFull {
                // Freeing space matters more than reserving the number.
            }
            return try deleteVersion(RegisteredModel.self, reference)
        }
    }

    func setAlias(_ request: ModelAliasRequest) throws -> RegisteredModel {
        let alias = Name.folded(request.alias)
        guard (97...122).contains(alias.utf8.first ?? 0), (try? RegisteredModel.checkName(alias)) != nil else {
            throw HopsError(
                .invalid, "invalid alias `\(request.alias)`",
                hint: "use up to 63 letters, digits, `_` and `-`, and start with a letter")
        }
        return try changingModels {
            let model = try model(request.reference)
            try changeModelName(model.name) { record in
                record.aliases =
                    record.aliases.filter { $0.name != alias } + [.init(name: alias, version: model.version)]
                guard record.aliases.count <= ModelName.aliasesMax else {
                    throw HopsError(.invalid, "a model has at most \(ModelName.aliasesMax) aliases")
                }
            }
            return try withAliases(model)
        }
    }

    /// - Returns: the version that had the alias.
    func deleteAlias(_ request: ModelAliasRequest) throws -> RegisteredModel {
        try changingModels {
            let model = try model(Reference("\(request.name)@\(request.alias)", version: request.version))
            try changeModelName(model.name) { $0.aliases.removeAll { $0.name == Name.folded(request.alias) } }
            return try withAliases(model)
        }
    }

    private func modelName(_ name: String) throws -> ModelName {
        try find(ModelName.self, Reference(name)) ?? ModelName(name: name)
    }

    private func changeModelName(_ name: String, _ change: (inout ModelName) throws -> Void) throws {
        var record = try modelName(name)
        try change(&record)
        if record.id == 0 { try create(record) } else { try update(record) { $0 = record } }
    }

    /// These changes take several transactions, so they run one at a time.
    private func changingModels<Result>(_ work: () throws -> Result) throws -> Result {
        let lock = try Files.lock("\(directory)/\(RecordFolder.models.rawValue)")
        defer { withExtendedLifetime(lock) {} }
        return try work()
    }
}
