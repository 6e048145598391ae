// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore

/// The parameters of a request, as "GraphQL over HTTP" defines them.
struct GraphQLRequest {
    var query: String
    var operationName: String?
    var variables: [String: JSONValue] = [:]

    init(queryOf request: APIRequest) throws(Problem) {
        var parameters: [String: JSONValue] = [:]
        for pair in request.rawQuery.split(separator: "&") {
            // Clients encode these parameters like a form, where + is a space.
            let text: String = String(decoding: pair.utf8.map { $0 == UInt8(ascii: "+") ? 32 : $0 }, as: UTF8.self)
            let halves: [Substring] = text.split(separator: "=", maxSplits: 1)
            if halves.count == 2 { parameters[String(halves[0])] = percentDecoded(halves[1]).map { .text($0) } }
        }
        try self.init(.object(parameters))
    }

    /// `curl -d` declares a form, so every media type but `application/graphql` is read as JSON.
    init(bodyOf request: APIRequest) throws(Problem) {
        let text: String = String(buffer: request.body)
        let isBare: Bool = request.headers[.contentType]?.prefix { $0 != ";" }.lowercased() == "application/graphql"
        guard let parameters = isBare ? JSONValue.object(["query": .text(text)]) : JSONValue(parsing: text) else {
            throw Problem(.badRequest, "the body is not valid JSON", hint: Self.example)
        }
        try self.init(parameters)
    }

    private static let example: String = #"send one object such as {"query": "{ models { id } }"}"#

    init(_ parameters: JSONValue) throws(Problem) {
        guard let query = parameters["query"]?.text else {
            throw Problem(.badRequest, "the request has no `query` string", hint: Self.example)
        }
        guard query.utf8.count <= QueryLimits.bytesMax else {
            throw Problem(
                .payloadTooLarge, "the query exceeds the limit of \(QueryLimits.bytesMax) bytes",
                hint: "split the query")
        }
        self.query = query
        switch parameters["operationName"] ?? .null {
        case .null, .text(""): break
        case .text(let name): operationName = name
        default: throw Problem(.badRequest, "`operationName` must be a string")
        }
        var given: JSONValue = parameters["variables"] ?? .null
        if let text = given.text { given = text.isEmpty ? .null : JSONValue(parsing: text) ?? given }
        switch given {
        case .null: break
        case .object(let values): variables = values
        default: throw Problem(.badRequest, "`variables` must be a JSON object")
        }
    }
}
