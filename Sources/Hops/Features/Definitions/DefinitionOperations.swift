// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage
public import HopsViews

public enum DefinitionOperations {
    public static let plan = Operation<Definitions, DefinitionChanges>(
        .post, "/v1/definitions/plan", "List the changes that definitions without functions would make", access: .read)
    public static let apply = Operation<Definitions, DefinitionChanges>(
        .post, "/v1/definitions/apply", "Create and update feature groups, functions and views, all or none")
}

public let definitionHandlers: [Handler] = [
    Handler(DefinitionOperations.plan) { request, context in
        guard request.functions?.isEmpty ?? true else {
            throw HopsError(.invalid, "a plan with functions runs their code", hint: "use apply with `dryRun`")
        }
        return try applyDefinitions(request, isDryRun: true, in: context)
    },
    Handler(DefinitionOperations.apply) { try applyDefinitions($0, isDryRun: $0.dryRun ?? false, in: $1) },
]

/// The objects that a project must have. Other objects stay as they are.
public struct Definitions: Codable, Sendable {
    public var groups: [CreateGroupRequest]?
    public var functions: [CreateFunctionsRequest]?
    public var views: [CreateViewRequest]?
    public var dryRun: Bool?
}

public struct DefinitionChanges: Codable, Sendable {
    public struct Change: Codable, Sendable {
        public enum Action: String, Codable, CaseIterable, Sendable { case create, update, unchanged }

        public var action: Action
        public var kind: String
        public var name: String
        public var version: Int
        public var details: [String]
    }

    public var changes: [Change] = []
    public var applied = false
    public var warnings: [String] = []
}
