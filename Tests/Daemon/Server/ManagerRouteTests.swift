// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import HTTPAPI

/// Served models by our paths, and by those of model managers.
@Suite struct ManagerRouteTests {
    @Test func `clients of model managers find what they know`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.deployWeb()
                try await server.node.waitForRollout(of: "web")
                let index = try await server.node.putConfig("last")
                for path in ["/v1/models", "/models/status"] {
                    let answer = try await server.request("GET", path)
                    expectEqual(answer.headers["hivemind-index"], "\(index)")
                    #expect(try answer.json(ItemList<ServedModelView>.self).items.isEmpty, "an app is no model")
                }
                try await expectEqual(server.request("GET", "/models").text, "[]")
                for path in ["/v1/models/check", "/catalog/validate"] {
                    let report = try await server.request("POST", path, body: #"{"text":"name: chat"}"#)
                    try expectEqual(report.json(ServedModelReport.self).model, "chat")
                    let large = String(repeating: "a", count: (1 << 20) + 1)
                    try await expectEqual(server.request("POST", path, body: #"{"text":"\#(large)"}"#).status, 413)
                }
                #expect(try await server.node.audit().isEmpty, "nothing was changed")
                let found = try await server.request("GET", "/huggingface/search?q=qwen&limit=5&endpoint=\(hub)")
                try expectEqual(found.json(ItemList<HubModelSummary>.self).items.map(\.model), ["a/m"])
                try await expectEqual(server.request("GET", "/huggingface/search").status, 400)
                try await expectEqual(
                    server.request("GET", "/huggingface/search?q=a&limit=many&endpoint=\(hub)").status, 400)
                let installed = try await server.request(
                    "POST", "/weights/install", body: #"{"model":"a/m","endpoint":"\#(hub)"}"#)
                expectEqual(installed.status, 202)
                let own = try await server.request("GET", "/v1/jobs/none"),
                    other = try await server.request("GET", "/jobs/none")
                expectEqual(own.status, other.status)
                expectEqual(own.problem?.detail, other.problem?.detail)
                try await expectEqual(server.request("GET", "/system/info").json(StatusView.self).node, "n1")
            }
        }
    }

    @Test func `they take the rights of what they repeat`() async throws {
        let own = [
            "GET /models": "GET /v1/models", "GET /models/status": "GET /v1/models",
            "POST /catalog/validate": "POST /v1/models/check", "POST /weights/install": "POST /v1/weights",
            "GET /huggingface/search": "POST /v1/hub/search", "GET /jobs": "GET /v1/jobs",
            "GET /jobs/{}": "GET /v1/jobs/{}", "POST /jobs/{}/cancel": "POST /v1/jobs/{}/cancel",
            "POST /jobs/{}/retry": "POST /v1/jobs/{}/retry", "POST /huggingface/refresh": "POST /v1/hub/refresh",
            "GET /events": "GET /v1/events", "GET /system/info": "GET /v1/status",
        ]
        let routes = try await allRoutes().routes
        func route(_ text: String) throws -> Route {
            try #require(
                routes.first { route in
                    let parts = route.parts.map { part in if case .text(let text) = part { "/\(text)" } else { "/{}" } }
                    return "\(route.method.rawValue) \(parts.joined())" == text
                }, "\(text)")
        }
        for (theirs, ours) in own {
            let (first, second) = try (route(theirs), route(ours))
            #expect(first.verb == second.verb && first.kind == second.kind && first.kind != .other, "\(theirs)")
            expectEqual(first.isPublic, second.isPublic, "\(theirs)")
        }
        let aliases = routes.filter { route in if case .aliasOf = route.endpoint.access { true } else { false } }
        expectEqual(aliases.count, own.count)
    }
}
