// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Model
import Testing

@testable import Daemon
@testable import HTTPAPI

/// The parts of the API that forms rely on: conflicts, the fields of errors, and the endpoints of a caller.
@Suite struct FormSupportTests {
    private static let unconditional: [String: String] = [
        "PUT /v1/sessions/{id}/input": "a stream, not an object",
        "PUT /v1/cluster/address": "an operation of one node, which must also work without a quorum",
        "PUT /v1/cluster/backup/exclusions/{name}": "it has no body, so there is no edit to lose",
        "PUT /v1/resources/{kind}/{name}/apps/{app}": "it has no body, so there is no edit to lose",
        "PUT /v1/network-default": "a switch with two positions, so there is no edit to lose",
    ]

    @Test func `every PUT and PATCH takes a condition, or has a reason not to`() async throws {
        let writes = try await allRoutes().routes.filter { [.put, .patch].contains($0.endpoint.method) }
        let without = writes.filter { !$0.takesCondition }.map { "\($0.endpoint.method.rawValue) \($0.endpoint.path)" }
        expectEqual(Set(without), Set(Self.unconditional.keys), "add the object to `EditableObject.all`")
    }

    @Test func `the settings of each editable object are fields of its reply`() async throws {
        let table = try await allRoutes()
        let text = try OpenAPIDocument.make(table, version: VersionView(version: "1", api: "v1")).text
        let document = try #require(JSONValue(parsing: text))
        func fields(_ schema: JSONValue?) -> JSONValue? {
            guard let schema else { return nil }
            if let name = schema["$ref"]?.text?.split(separator: "/").last {
                return fields(document["components"]?["schemas"]?[String(name)])
            }
            return schema["properties"] ?? fields(schema["items"] ?? schema["anyOf"]?.array?.first)
        }
        func reply(_ path: String?) -> JSONValue? {
            let operation = document["paths"]?[path?.replacing("...", with: "") ?? ""]?["get"]
            return fields(operation?["responses"]?["200"]?["content"]?["application/json"]?["schema"])
        }
        for object in EditableObject.all {
            let view = try #require(reply(object.path) ?? fields(reply(object.listPath)?["items"]), "\(object.path)")
            var paths: [String] = object.settings ?? []
            if object.settings == [] || object.acceptsVersion { paths.append("version") }
            if let presence = object.presence { paths.append(presence) }
            for path in paths {
                let names = path.split(separator: ".").map(String.init)
                var parent: JSONValue? = view
                for name in names.dropLast() { parent = fields(parent?[name]) }
                #expect(parent?[names.last ?? ""] != nil, "\(object.path) has no field \(path)")
            }
            let writes = table.routes.filter { object.isChanged(by: $0.endpoint) && $0.takesCondition }
            #expect(writes.count > object.otherWrites.count, "\(object.path)")
        }
    }

    @Test func `a tag follows the settings and ignores the status`() throws {
        let object = EditableObject("/v1/x", settings: ["rule", "items.limit"])
        func tag(_ json: String, lastEdit: UInt64 = 0) throws -> UInt64 {
            object.tag(of: try #require(JSONValue(parsing: json)), lastEdit: lastEdit)
        }
        let first = try tag(#"{"rule":1,"state":"a","items":[{"limit":1,"used":0}]}"#)
        try expectEqual(tag(#"{"state":"b","rule":1,"items":[{"used":1},{"limit":1,"used":5}]}"#), first)
        #expect(try tag(#"{"rule":2,"items":[{"limit":1}]}"#) != first)
        #expect(try tag(#"{"rule":1,"items":[{"limit":2}]}"#) != first)
        #expect(try tag(#"{"rule":1,"items":[{"limit":1}]}"#, lastEdit: 7) != first)
    }

    @Test func `a caller's endpoints follow its role, its namespace and its missing permissions`() async throws {
        let table = try await allRoutes()
        func endpoints(_ role: APIRole, namespace: String? = nil, without: [APIRight] = []) -> Set<String> {
            let caller = Caller(kind: .token, name: "t", role: role, namespace: namespace, without: without)
            return Set(Authorization.endpoints(of: table, openTo: caller))
        }
        #expect(endpoints(.viewer).contains("GET /v1/apps") && !endpoints(.viewer).contains("PUT /v1/apps/{name}"))
        let (route, node, secret) = ("PUT /v1/routes/{name}", "PATCH /v1/nodes/{id}", "PUT /v1/secrets/{name}")
        #expect(endpoints(.operator).isSuperset(of: [route, node, secret]))
        expectEqual(
            endpoints(.operator, namespace: "shop", without: [.secret]).intersection([route, node, secret]), [route])
        #expect(endpoints(.admin).subtracting(endpoints(.operator)).contains("POST /v1/tokens"))
    }

    @Test(arguments: [
        ("PUT", "/v1/quotas/team", #"{"tasks":"many"}"#, "tasks"),
        ("PUT", "/v1/quotas/team", #"{"tasks":-1,"apps":-1}"#, "apps tasks"),
        ("PUT", "/v1/quotas/Team", #"{"tasks":1}"#, "name"),
        ("PUT", "/v1/routes/a.example", "{}", "app"),
        ("PUT", "/v1/routes/a.example", #"{"app":"web","body_bytes_max":70000,"port":70000}"#, "port"),
        ("PUT", "/v1/network-policies/p", #"{"to":"web","from":["10.0.0.0/99"]}"#, "from"),
        ("PUT", "/v1/apps/web", #"{"services":[{"name":"web","image":"a:1","replicas":-1}]}"#, "services.web.replicas"),
        (
            "PUT", "/v1/volumes/data/backups",
            #"{"schedule":"@daily","directory":"s3://b","bucket":{"credentials":"k","endpoint":"x"}}"#,
            "bucket.endpoint"
        ),
        ("PATCH", "/v1/cluster", #"{"down_after":"soon"}"#, "down_after"),
    ])
    func `an error names its fields`(method: String, target: String, body: String, paths: String) async throws {
        try await withServer { server async throws in
            let answer = try await server.request(method, target, body: body)
            expectEqual(answer.problem?.fields?.map(\.path).joined(separator: " "), paths, "\(answer.text)")
        }
    }
}
