// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import FoundationEssentials
internal import HTTPTypes
internal import Model

/// The whole API as an OpenAPI 3.1 document, made of the server's own routes and types.
enum OpenAPIDocument {
    /// - Returns: JSON, and what could not be described: a test wants nothing.
    static func make(_ table: RouteTable, version: VersionView) throws -> (text: String, faults: [String]) {
        let book = SchemaBook()
        let problem = book.schema(of: Problem.self)
        var paths: [String: [String: JSONValue]] = [:]
        for route in table.routes {
            guard let group = route.endpoint.group else { continue }
            paths[path(of: route), default: [:]][route.method.rawValue.lowercased()] = describe(
                route, group: group.rawValue, errors: table.errorFormat(at: route.endpoint.path), problem: problem, book
            )
        }
        var schemas = book.definitions
        schemas["ServiceSpec"] = .object([
            "type": "object", "description": "See /v1/schema/app for the full schema.",
            "required": .array(["name", "image"]),
        ])
        let document = JSONValue.object([
            "openapi": "3.1.0",
            "info": .object([
                "title": "Hivemind", "version": .text(version.version),
                "description":
                    "Times are RFC 3339 in UTC, and sizes are in bytes. Errors are application/problem+json, except under /openai, which uses OpenAI's format.",
                "license": .object(["name": "Apache-2.0", "identifier": "Apache-2.0"]),
            ]),
            "servers": .array([.object(["url": "/"])]),
            "security": .array([.object(["token": .array([])])]),
            "tags": .array(EndpointDescription.Group.allCases.map { .object(["name": .text($0.rawValue)]) }),
            "paths": .object(paths.mapValues { .object($0) }),
            "components": .object([
                "schemas": .object(schemas),
                "securitySchemes": .object([
                    "token": .object([
                        "type": "http", "scheme": "bearer",
                        "description":
                            "Create a token with `hivemind auth token create`. Requests on the local socket need no token.",
                    ])
                ]),
            ]),
        ])
        return (String(decoding: try JSON.encodeExact(document), as: UTF8.self), book.faults)
    }

    static func path(of route: Route) -> String { route.endpoint.path.replacing("...}", with: "}") }

    private static func describe(
        _ route: Route, group: String, errors: RouteTable.ErrorFormat?, problem: JSONValue, _ book: SchemaBook
    ) -> JSONValue {
        let operation = route.endpoint
        let need = Authorization.need(route.verb, route.kind)
        var parameters: [JSONValue] = route.parts.compactMap { part in
            switch part {
            case .text: nil
            case .name(let name), .rest(let name): parameter(name, in: "path", isNeeded: true)
            }
        }
        var query = operation.query
        if need.reach == .namespace, !route.isPublic, !query.contains("namespace") { query.append("namespace") }
        if route.reads != nil { query.append("consistency") }
        if route.listsTags { query.append("etags") }
        for name in query {
            parameters.append(parameter(name, in: "query", isNeeded: operation.requiredQuery.contains(name)))
        }
        if route.takesCondition {
            parameters += ["If-Match", "If-None-Match"].map { parameter($0, in: "header", isNeeded: false) }
        }
        let refusal: JSONValue? =
            if let errors { content(.json(errors.body), book) } else {
                .object(["application/problem+json": .object(["schema": problem])])
            }
        var responses: [String: JSONValue] = [
            "default": .object([
                "description": "An error, with a hint on how to fix it.", "content": refusal ?? .object([:]),
            ])
        ]
        for status in operation.statuses {
            responses["\(status)"] = .object(
                ["description": .text(status == 204 ? "Success, with no content." : "Success.")].merging(
                    content(operation.reply, book).map { ["content": $0] } ?? [:]
                ) { $1 })
        }
        var result: [String: JSONValue] = [
            "summary": .text(operation.summary), "operationId": .text(operation.id ?? name(of: operation)),
            "tags": .array([.text(group)]),
            "responses": .object(responses),
        ]
        if !parameters.isEmpty { result["parameters"] = .array(parameters) }
        if let body = content(operation.body, book) {
            result["requestBody"] = .object(["required": .bool(!operation.isBodyOptional), "content": body])
        }
        if route.isPublic {
            result["security"] = .array([])
        } else {
            result["description"] = .text("Requires the role \(need.role.rawValue) or higher.")
        }
        return .object(result)
    }

    private static func parameter(_ name: String, in place: String, isNeeded: Bool) -> JSONValue {
        .object([
            "name": .text(name), "in": .text(place), "required": .bool(isNeeded), "schema": .object(schema(of: name)),
        ])
    }

    /// Each means the same wherever it is read.
    private static func schema(of parameter: String) -> [String: JSONValue] {
        switch parameter {
        case "consistency":
            ["type": "string", "enum": .array(ReadConsistency.allCases.map { .text($0.rawValue) })]
        case "all", "dry_run", "end", "endpoints", "etags", "exact_size", "follow", "installations", "look", "metrics",
            "now", "overview",
            "previous",
            "remove",
            "specs",
            "unfinished", "volumes":
            ["type": "boolean"]
        case "tail": ["type": "integer", "minimum": .integer(0), "maximum": .integer(1_000_000)]
        case "limit", "step": ["type": "integer", "minimum": .integer(1)]
        case "since", "until": ["type": "string", "format": "date-time"]
        case "If-Match": ["type": "string", "description": "Apply the request only if the object has this `ETag`."]
        case "If-None-Match":
            [
                "type": "string", "enum": .array(["*"]),
                "description": "Apply the request only if the object does not exist yet.",
            ]
        default: ["type": "string"]
        }
    }

    private static func content(_ content: EndpointDescription.Content, _ book: SchemaBook) -> JSONValue? {
        switch content {
        case .nothing: nil
        case .json(let type): .object(["application/json": .object(["schema": book.schema(of: type)])])
        case .other(let types):
            .object(Dictionary(types.split(separator: ", ").map { (String($0), JSONValue.object([:])) }) { $1 })
        }
    }

    /// `getAppsLogs` for `GET /v1/apps/{name}/logs`.
    private static func name(of operation: EndpointDescription) -> String {
        let words = "\(operation.method.rawValue) \(operation.path)".split { !$0.isLetter && !$0.isNumber }.filter {
            $0 != "v1"
        }
        return words.enumerated().map { index, word in
            index == 0 ? word.lowercased() : word.prefix(1).uppercased() + word.dropFirst()
        }.joined()
    }
}

extension RouteTable {
    /// This table with one more route, which serves the OpenAPI document of all routes.
    package func addingOpenAPI(version: VersionView) -> RouteTable {
        // The document describes its own route too, so the route exists before it has its handler.
        var route = Route(SystemAPI.openAPI) { _ in APIReply(.ok) }
        let described = RouteTable(routes: routes + [route], errorFormats: errorFormats)
        route.handler = { _ in
            .text(try OpenAPIDocument.make(described, version: version).text, type: "application/json")
        }
        return RouteTable(routes: routes + [route], errorFormats: errorFormats)
    }
}
