// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

public enum TransformationOperations {
    public static let list = Operation<Empty, [TransformationFunction]>(
        .get, "/v1/transformations", "List transformation functions")
    public static let get = Operation<Reference, TransformationFunction>(
        .get, "/v1/transformations/{name}", "Get a transformation function")
    public static let create = Operation<CreateFunctionsRequest, [TransformationFunction]>(
        .post, "/v1/transformations", "Register the @udf functions of Python source code")
    public static let delete = Operation<Reference, Reference>(
        .delete, "/v1/transformations/{name}", "Delete a version of a transformation function")
}

public struct CreateFunctionsRequest: Codable, Sendable {
    public static let sourceBytesMax = 256 << 10

    public var sourceCode: String
    public var version: Int?

    public init(sourceCode: String, version: Int?) { (self.sourceCode, self.version) = (sourceCode, version) }
}

public let transformationHandlers: [Handler] = [
    Handler(TransformationOperations.list) { _, context in
        try BuiltIn.allCases.map(\.function) + context.store.list(TransformationFunction.self)
    },
    Handler(TransformationOperations.get) { try $1.store.transformationFunction($0) },
    Handler(TransformationOperations.create, perform: create),
    Handler(TransformationOperations.delete, perform: delete),
]

extension FeatureStore {
    /// A built-in function, or one from the catalog.
    func transformationFunction(_ reference: Reference) throws -> TransformationFunction {
        let name = Name.folded(reference.name)
        if let builtIn = BuiltIn(rawValue: name) {
            guard reference.version ?? 1 == 1 else {
                throw HopsError(.notFound, "the built-in function `\(name)` has only version 1")
            }
            return builtIn.function
        }
        guard try find(TransformationFunction.self, Reference(name)) != nil else {
            let names = try BuiltIn.allCases.map(\.rawValue) + list(TransformationFunction.self).map(\.name)
            throw HopsError(
                .notFound, "transformation function `\(reference.name)` not found",
                hint: HopsError.hint(for: name, among: names))
        }
        return try get(TransformationFunction.self, reference)
    }
}

private func create(_ request: CreateFunctionsRequest, _ context: StoreContext) throws -> [TransformationFunction] {
    let version = request.version ?? 1
    try Name.checkVersion(version)
    guard request.sourceCode.utf8.count <= CreateFunctionsRequest.sourceBytesMax else {
        throw HopsError(.invalid, "the source code is larger than 256 KiB")
    }
    let found = try PythonProcess(PythonSandbox(context.store)).request(
        "inspect", [.init("source", .text(request.sourceCode))], subject: "loading the source code")
    let functions = try (found.list ?? []).map { description in
        let rest: [Value.Member] = [
            .init("id", Value(0)), .init("version", Value(version)),
            .init("created", try Value(encoding: Timestamp(microseconds: 0))),
            .init("sourceCode", .text(request.sourceCode)),
        ]
        // The reply comes from a process that has run the user's code.
        let described = (description.members ?? []).filter { member in !rest.contains { $0.name == member.name } }
        var function: TransformationFunction = try Value.object(rest + described).decode()
        guard function.mode != .builtIn, !function.inputs.isEmpty, !function.outputTypes.isEmpty else {
            throw HopsError(.invalid, "loading the source code returned an invalid function")
        }
        function.name = try Name.normalized(function.name, of: "function")
        guard BuiltIn(rawValue: function.name) == nil else {
            throw HopsError(.conflict, "`\(function.name)` is a built-in function", hint: "choose another name")
        }
        return function
    }
    var created: [TransformationFunction] = []
    do { for function in functions { created.append(try context.store.create(function)) } } catch {
        if !created.isEmpty { try context.store.delete(created) }
        throw error
    }
    return created
}

private func delete(_ request: Reference, _ context: StoreContext) throws -> Reference {
    let function = try context.store.transformationFunction(request)
    guard function.mode != .builtIn else {
        throw HopsError(.invalid, "cannot delete the built-in function `\(function.name)`")
    }
    return try context.store.deleteVersion(TransformationFunction.self, request)
}
