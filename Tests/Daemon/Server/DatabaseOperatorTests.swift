// SPDX-License-Identifier: Apache-2.0
import APIModel
import Control
import Expectations
import Model
import ResourcePlan
import Store
import TestSupport
import Testing

@Suite struct DatabaseOperatorTests {
    @Test func `a deploy that the quota rejects leaves no state and no password`() async throws {
        try await withServer { server async throws in
            try await server.expect([("PUT", "/v1/quotas/default", #"{"tasks":1}"#, 201)])
            let answer = try await server.request("PUT", "/v1/databases/db", body: "{}")
            #expect(answer.status >= 400 && answer.text.contains("quota"), "\(answer.text)")
            let states = RecordType<ObjectKey, NoValue>("database", coding: .snakeCase)
            #expect(try await server.node.backend.state.read { try $0.keys(states).isEmpty })
            try await server.expect([("GET", "/v1/secrets/db.password", "", 404)])
        }
    }

    @Test func `deleting the data of a database needs the permission for secrets`() async throws {
        try await withServer { server async throws in
            try await server.expect([("PUT", "/v1/databases/db", "{}", 201)])
            let answer = try await server.request(
                "DELETE", "/v1/databases/db/data", headers: [CallerLimits.header: "without=secret"])
            expectEqual(answer.status, 403, "\(answer.text)")
        }
    }

    @Test func `every request about an upgrade needs the permission for secrets`() async throws {
        try await withServer { server async throws in
            try await server.expect([("PUT", "/v1/databases/db", "{}", 201)])
            for body in [#"{"image":"postgres:18"}"#, #"{"undo":true}"#, #"{"delete_old":true}"#] {
                let answer = try await server.request(
                    "POST", "/v1/databases/db/upgrade", headers: [CallerLimits.header: "without=secret"], body: body)
                expectEqual(answer.status, 403, "\(answer.text)")
            }
        }
    }

    @Test func `an unreadable state is reported, and its database is not deleted`() async throws {
        try await withServer { server async throws in
            let (backend, key) = (server.node.backend, ObjectKey(name: "db"))
            let resource = ResourceKey(definition: "databases.hivemind.dev", namespace: key.namespace, name: key.name)
            try await server.expect([("PUT", "/v1/databases/db", "{}", 201)])
            try await eventually("the resource owns the app") {
                try await backend.state.read { try !$0.ownedApps(namespace: key.namespace).isEmpty }
            }
            let wrong = RecordType<ObjectKey, [Int]>("database", coding: .snakeCase)
            let volume = try #require(try await backend.state.read { try $0.keys(wrong).first })
            try await server.node.write(.changeRecords(ChangeRecords([try wrong.put(volume, [1])])))
            try await eventually("the operator has failed twice") {
                backend.controllers.ownFailures(in: key.namespace).contains {
                    $0.kind == "database" && $0.name == key.name && $0.count > 1
                }
            }
            #expect(try await backend.state.read { try $0.resource(resource) != nil && $0.app(key)?.deleting == false })
        }
    }
}
