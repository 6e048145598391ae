// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Foundation
import Model
import Testing

@testable import HTTPAPI

/// The document says what the server does: its routes, and the shapes of real answers.
@Suite struct OpenAPITests {
    private static let version = VersionView(version: "1", api: "v1")

    private static func document() async throws -> [String: Any] {
        let (text, faults) = try OpenAPIDocument.make(try await allRoutes(), version: version)
        #expect(faults.isEmpty, "\(faults.joined(separator: "\n"))")
        return try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
    }

    @Test func `every operation is described, each once, and all are there`() async throws {
        let document = try await Self.document()
        let paths = try #require(document["paths"] as? [String: [String: [String: Any]]])
        let described = paths.flatMap { path, methods in methods.keys.map { "\($0.uppercased()) \(path)" } }
        // Only the web UI's own paths are left out.
        let served = try await allRoutes().routes.map(\.endpoint).filter {
            $0.path != "/" && !$0.path.hasPrefix("/page/") && !$0.path.hasPrefix("/oidc/")
        }
        let expected = served.map { "\($0.method.rawValue) \($0.path.replacing("...", with: ""))" }
        expectEqual(described.sorted(), expected.sorted())
        let ids = paths.values.flatMap { $0.values.compactMap { $0["operationId"] as? String } }
        expectEqual(ids.count, described.count)
        expectEqual(Set(ids).count, ids.count)
    }

    @Test func `schemas keep their released names, whichever module has the type`() async throws {
        let components = try #require(try await Self.document()["components"] as? [String: Any])
        let schemas = try #require(components["schemas"] as? [String: Any])
        let released = [
            "Problem", "AppView", "APITokenView", "ItemListAPITokenView", "ItemListSwiftString", "JobResultsCopy",
            "JoinWelcome", "NodeFileSeed", "OpenAIFailureDetails", "ScrapeTarget",
        ]
        expectEqual(released.filter { schemas[$0] == nil }, [])
    }

    @Test(arguments: [
        ("get", "/v1/network-matrix", "namespace"), ("put", "/v1/network-default", "namespace"),
        ("get", "/v1/quotas", "namespace"), ("get", "/v1/rebalance", "namespace"),
        ("post", "/v1/rebalance", "namespace"), ("post", "/v1/backup", "consistency"),
    ])
    func `what a route reads behind the question mark is described`(method: String, path: String, name: String)
        async throws
    {
        let paths = try #require(try await Self.document()["paths"] as? [String: [String: [String: Any]]])
        let parameters = try #require(paths[path]?[method]?["parameters"] as? [[String: Any]])
        #expect(parameters.contains { $0["name"] as? String == name && $0["in"] as? String == "query" })
    }

    @Test func `what is needed, what can be left out and what is no text are told apart`() async throws {
        let paths = try #require(try await Self.document()["paths"] as? [String: [String: [String: Any]]])
        func parameter(_ method: String, _ path: String, _ name: String) -> (needed: Bool?, type: String?) {
            let all = paths[path]?[method]?["parameters"] as? [[String: Any]] ?? []
            let found = all.first { $0["name"] as? String == name }
            return (found?["required"] as? Bool, (found?["schema"] as? [String: Any])?["type"] as? String)
        }
        for (method, path, name, needed, type) in [
            ("get", "/v1/can-i", "verb", true, "string"), ("get", "/v1/can-i", "namespace", false, "string"),
            ("get", "/v1/metrics/range", "name", true, "string"), ("get", "/v1/logs", "follow", false, "boolean"),
            ("get", "/v1/logs", "tail", false, "integer"), ("get", "/v1/apps/{name}", "name", true, "string"),
            ("put", "/v1/apps/{name}", "If-Match", false, "string"),
            ("delete", "/v1/configs/{name}", "If-Match", false, "string"),
        ] as [(String, String, String, Bool, String)] {
            let found = parameter(method, path, name)
            #expect(found.needed == needed && found.type == type, "\(method) \(path) \(name): \(found)")
        }
        expectEqual(parameter("post", "/v1/apps/{name}/scale", "If-Match").needed, nil)
        for (path, needed) in [("/v1/apps/{name}/rollback", false), ("/v1/apps/{name}/scale", true)] {
            let body = paths[path]?["post"]?["requestBody"] as? [String: Any]
            expectEqual(body?["required"] as? Bool, needed, "\(path)")
        }
        let output = paths["/v1/sessions/{id}/output"]?["get"]?["responses"] as? [String: [String: Any]]
        #expect((output?["200"]?["content"] as? [String: Any])?["application/vnd.hivemind.session"] != nil)
    }

    @Test(arguments: [
        ("NamespaceQuota", "memory_bytes", "bytes"), ("NamespaceQuota", "cpu_millis", "millicores"),
        ("StandbyRule", "every_seconds", "seconds"), ("WebRouteSpec", "body_bytes_max", "bytes"),
        ("APITokenRequest", "ttl", "duration"), ("CronRequest", "schedule", "schedule"),
        ("RegistryLoginRequest", "password", "password"), ("ClusterJoinRequest", "token", "password"),
    ])
    func `a field has the format that a form needs`(type: String, field: String, format: String) async throws {
        let text = try OpenAPIDocument.make(try await allRoutes(), version: Self.version).text
        let schemas = try #require(JSONValue(parsing: text)?["components"]?["schemas"])
        expectEqual(schemas[type]?["properties"]?[field]?["format"]?.text, format)
        let role = schemas["APITokenRequest"]?["properties"]?["role"]?["anyOf"]?.array?.first
        expectEqual(role?["enum"]?.array?.contains(.text("operator")), true)
    }

    @Test func `real answers have the shape that is promised`() async throws {
        let document = Document(try await Self.document())
        try await withServer { server async throws in
            try await server.node.deployWeb(volume: "data")
            try await server.node.putConfig("a")
            try await withModelHub { hub in try await server.node.installCompleteModel(from: hub) }
            try await server.expect([
                (
                    "PUT", "/v1/crons/night",
                    #"{"schedule":"0 3 * * *","spec":{"service":{"name":"","image":"work:1"}}}"#, 201
                ),
                ("PUT", "/v1/routes/a.example", #"{"app":"web","port":80,"https":"off"}"#, 201),
                ("PUT", "/v1/network-policies/guard", #"{"to":"shop","from":["web"]}"#, 201),
                ("PUT", "/v1/egress-policies/out", #"{"from":"shop","to":["web"]}"#, 201),
                ("PUT", "/v1/external-services/pay", #"{"external":"192.0.2.1:443"}"#, 201),
            ])
            for (path, target) in [
                ("/v1/apps", "/v1/apps"), ("/v1/apps/{name}", "/v1/apps/web"), ("/v1/tasks", "/v1/tasks"),
                ("/v1/status", "/v1/status"), ("/v1/nodes", "/v1/nodes"), ("/v1/cluster", "/v1/cluster"),
                ("/v1/volumes", "/v1/volumes"), ("/v1/configs", "/v1/configs"), ("/v1/crons/{name}", "/v1/crons/night"),
                ("/v1/networks", "/v1/networks"), ("/v1/whoami", "/v1/whoami"), ("/version", "/version"),
                ("/v1/network-policies", "/v1/network-policies"), ("/v1/network-matrix", "/v1/network-matrix"),
                ("/v1/egress-policies", "/v1/egress-policies"), ("/v1/external-services", "/v1/external-services"),
                ("/v1/weights/{name}", "/v1/weights/there"), ("/v1/weights-rooms", "/v1/weights-rooms"),
                ("/v1/routes/{name}", "/v1/routes/a.example"), ("/v1/apps/{name}", "/v1/apps/none"),
                ("/v1/timeline", "/v1/timeline"), ("/openai/v1/models", "/openai/v1/models?consistency=none"),
            ] {
                let answer = try await server.request("GET", target)
                #expect((answer.status == 200) != target.hasSuffix("none"), "\(target): \(answer.text)")
                let responses = try #require(document.paths[path]?["get"]?["responses"] as? [String: [String: Any]])
                let response = try #require(responses["\(answer.status)"] ?? responses["default"])
                let type = try #require(answer.headers["content-type"])
                let content = try #require(
                    (response["content"] as? [String: [String: Any]])?[type], "\(target): \(type) is not described")
                let value = try JSONSerialization.jsonObject(with: Data(answer.body), options: .fragmentsAllowed)
                let faults = document.faults(value, content["schema"] as? [String: Any] ?? [:], "")
                #expect(faults.isEmpty, "\(target): \(faults.prefix(5))")
            }
        }
    }

    /// As much of JSON Schema as the document uses.
    private struct Document: @unchecked Sendable {
        let paths: [String: [String: [String: Any]]]
        private let schemas: [String: Any]

        init(_ document: [String: Any]) {
            paths = document["paths"] as? [String: [String: [String: Any]]] ?? [:]
            schemas = (document["components"] as? [String: Any])?["schemas"] as? [String: Any] ?? [:]
        }

        func faults(_ value: Any, _ schema: [String: Any], _ place: String) -> [String] {
            if let name = (schema["$ref"] as? String)?.split(separator: "/").last {
                guard let known = schemas[String(name)] as? [String: Any] else {
                    return ["\(place): no schema \(name)"]
                }
                return faults(value, known, place)
            }
            if let ways = schema["anyOf"] as? [[String: Any]] {
                let found = ways.map { faults(value, $0, place) }
                return found.contains { $0.isEmpty } ? [] : found.first ?? []
            }
            let types = schema["type"] as? [String] ?? (schema["type"] as? String).map { [$0] } ?? []
            if value is NSNull { return types.isEmpty || types.contains("null") ? [] : ["\(place) is null"] }
            switch types.first {
            case "null": return ["\(place) is not null"]
            case "object":
                guard let object = value as? [String: Any] else { return ["\(place) is no object"] }
                let properties = schema["properties"] as? [String: [String: Any]] ?? [:]
                var found = (schema["required"] as? [String] ?? []).filter { object[$0] == nil }.map {
                    "\(place).\($0) is missing"
                }
                for (key, inner) in object {
                    if let known = properties[key] ?? schema["additionalProperties"] as? [String: Any] {
                        found += faults(inner, known, "\(place).\(key)")
                    } else if schema["properties"] != nil, !properties.isEmpty {
                        found.append("\(place).\(key) is not described")
                    }
                }
                return found
            case "array":
                guard let list = value as? [Any] else { return ["\(place) is no list"] }
                return list.flatMap { faults($0, schema["items"] as? [String: Any] ?? [:], "\(place)[]") }
            case "string":
                guard let text = value as? String else { return ["\(place) is no text"] }
                let words = schema["enum"] as? [String]
                return words?.contains(text) ?? true ? [] : ["\(place) is `\(text)`"]
            case "integer", "number", "boolean": return value is NSNumber ? [] : ["\(place) is no number"]
            default: return []
            }
        }
    }
}
