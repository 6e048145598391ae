// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// An item of `errors` in a response.
struct GraphQLError: Error {
    var message: String
    /// `invalid_query`, `query_too_complex`, or the code of the `Problem` that a route returned.
    var code: String = "invalid_query"
    var hint: String?
    var location: SourceLocation?
    var path: [JSONValue] = []

    init(_ message: String, at location: SourceLocation? = nil, hint: String? = nil) {
        self.message = message
        self.location = location
        self.hint = hint
    }

    init(_ problem: Problem) {
        self.init(problem.detail, hint: problem.hint)
        code = problem.code.rawValue
    }

    static func limit(_ message: String, at location: SourceLocation? = nil) -> GraphQLError {
        var error: GraphQLError = GraphQLError(message, at: location, hint: "request fewer fields, or split the query")
        error.code = "query_too_complex"
        return error
    }

    /// A response that has only this error.
    var response: String { JSONValue.object(["errors": .array([json])]).jsonText }

    var json: JSONValue {
        var extensions: [String: JSONValue] = ["code": .text(code)]
        if let hint { extensions["hint"] = .text(hint) }
        var members: [String: JSONValue] = ["message": .text(message), "extensions": .object(extensions)]
        if let location {
            let place: JSONValue = ["line": .integer(Int64(location.line)), "column": .integer(Int64(location.column))]
            members["locations"] = .array([place])
        }
        if !path.isEmpty { members["path"] = .array(path) }
        return .object(members)
    }
}

/// The limits of one request. They are listed in docs/reference/api.md.
enum QueryLimits {
    static let bytesMax: Int = 64 << 10
    /// Levels of fields. The introspection query of common clients has up to 15.
    static let depthMax: Int = 20
    /// Levels of brackets or fragments. It bounds the recursion of the parser and the planner.
    static let nestingMax: Int = 64
    /// Fields and fragments, after all fragments are expanded.
    static let selectionsMax: Int = 2_000
    /// The cost estimates the number of values in the response.
    static let costMax: Int = 100_000
    /// The cost of a top-level field that calls the API.
    static let callCost: Int = 4_000
    /// The assumed length of a list that has no `limit`.
    static let listLength: Int = 10
    /// The largest `limit`.
    static let itemsMax: Int = 1_000
    /// Values in the actual response, because a list can be longer than assumed. Every 64 bytes count as one more.
    static let valuesMax: Int = 200_000
}
