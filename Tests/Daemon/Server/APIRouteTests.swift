// SPDX-License-Identifier: Apache-2.0
import APIModel
import DaemonSupport
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import Backend
@testable import ClusterAdmin

@Suite struct APIRouteTests {
    private let spec = #"{"services":[{"name":"web","image":"nginx"}]}"#

    @Test func `lists and objects answer with the index they were read at and objects with a tag`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb()
            try await server.node.waitForRollout(of: "web")
            let index = try await server.node.putConfig("last")
            let list = try await server.request("GET", "/v1/apps")
            expectEqual(list.status, 200)
            expectEqual(list.headers["hivemind-index"], "\(index)")
            try expectEqual(list.json(ItemList<AppView>.self).items.map(\.name), ["web"])
            let other = try await server.request("GET", "/v1/apps?namespace=other")
            #expect(try other.json(ItemList<AppView>.self).items.isEmpty)
            let app = try await server.request("GET", "/v1/apps/web?consistency=local")
            let version = try app.json(AppView.self).version
            #expect(app.headers["etag"] == "\"\(version)\"" && version < index)
            expectEqual(app.headers["hivemind-index"], "\(index)")
            expectEqual(app.headers["content-type"], "application/json")
        }
    }

    @Test func `a deploy is accepted with the place to follow it`() async throws {
        try await withServer { server async throws in
            let path = "/v1/apps/web?namespace=shop", key = ObjectKey(namespace: "shop", name: "web")
            let body = #"{"services":[{"name":"web","image":"nginx","capabilities_add":["net_admin"]}]}"#
            let before = server.node.backend.appliedIndex
            let answer = try await server.request("PUT", path, body: body)
            expectEqual(answer.status, 202)
            let index = try #require(try await server.node.storedEvents(after: before).first { $0.kind == .app }).index
            expectEqual(answer.headers["hivemind-index"], "\(index)")
            let location = try #require(answer.headers["location"])
            expectEqual(location, "/v1/operations/deploy-\(index)")
            try await expectEqual(server.request("GET", location).status, 200)
            try await expectEqual(
                Tasks(server.node.backend).service(key, app: "web").spec.capabilitiesAdd, ["CAP_NET_ADMIN"])

            try await eventually("the rollout has ended") {
                try await Apps(server.node.backend).app(key).rollout?.endedAt != nil
            }
            let tag = try #require(try await server.request("GET", path).headers["etag"])
            try await expectEqual(server.request("PUT", path, headers: ["If-Match": "\"1\""], body: body).status, 412)
            let again = try await server.request("PUT", path, headers: ["If-Match": tag], body: body)
            expectEqual(again.status, 200)
            expectEqual(again.headers["location"], nil)
        }
    }

    @Test func `an idempotency key counts for one resource and reaches the change`() async throws {
        try await withServer { server async throws in
            for namespace in ["default", "shop"] { try await server.node.deploy("web", namespace: namespace) }
            func post(_ target: String, key: String?, body: String? = nil) async throws -> AppView {
                let headers = key.map { ["Idempotency-Key": $0] } ?? [:]
                let answer = try await server.request("POST", "/v1/apps/web/\(target)", headers: headers, body: body)
                expectEqual(answer.status, 202, "\(target): \(answer.text)")
                return try answer.json(AppView.self)
            }
            try await expectEqual(post("restart", key: "k1").release, 2)
            try await expectEqual(post("restart", key: "k1").release, 2, "a repeated request changes nothing")
            try await expectEqual(post("restart?namespace=shop", key: "k1").release, 2)
            try await expectEqual(post("scale", key: "k1", body: #"{"replicas":3}"#).replicas.desired, 3)
            try await expectEqual(post("restart", key: nil).release, 3)
        }
    }

    @Test func `which blobs a node has is asked by their digests`() async throws {
        let absent = "sha256:" + String(repeating: "0a", count: 32)
        try await withServer { server async throws in
            let digest = try await ImageLibrary(server.node.backend).pullImage("nginx").digest
            let answer = try await server.request("GET", "/v1/images/blobs?digest=\(digest),\(absent)")
            try expectEqual(answer.json(ItemList<String>.self).items, [digest], "\(answer.text)")
        }
    }

    @Test func `a registry is one by all its names, and its password goes in and never out`() async throws {
        try await withServer { server async throws in
            let body = #"{"username":"ada","password":"open sesame"}"#
            // As Docker calls Docker Hub.
            let made = try await server.request(
                "PUT", "/v1/registries/https%3A%2F%2Findex.docker.io%2Fv1%2F", body: body)
            try expectEqual(made.json(RegistryLoginView.self).registry, "docker.io")
            let list = try await server.request("GET", "/v1/registries")
            try expectEqual(list.json(ItemList<RegistryLoginView>.self).items.map(\.username), ["ada"])
            #expect(!(made.text + list.text).contains("sesame"))
            try await expectEqual(server.request("DELETE", "/v1/registries/docker.io").status, 204)
            #expect(try await Registries(server.node.backend).registryLogins().items.isEmpty)
        }
    }

    @Test func `a secret goes in as text or any bytes, and never out`() async throws {
        try await withServer { server async throws in
            let key = ObjectKey(name: "db_password")
            // Writing the value that a secret has already changes nothing.
            func holds(_ bytes: [UInt8]) async throws -> Bool {
                try await SecretStore(server.node.backend).putSecret(key, SecretBytes(bytes)).value.unchanged == true
            }
            let made = try await server.request("PUT", "/v1/secrets/db_password", body: #"{"data":"sesame\n"}"#)
            let version = try await SecretStore(server.node.backend).secret(key).version
            expectEqual(made.status, 201)
            expectEqual(made.headers["etag"], "\"\(version)\"")
            #expect(try await holds(Array("sesame\n".utf8)))
            let bytes = #"{"data":"AP8K","encoding":"base64"}"#
            try await expectEqual(server.request("PUT", "/v1/secrets/db_password", body: bytes).status, 200)
            #expect(try await holds([0, 255, 10]))
            let list = try await server.request("GET", "/v1/secrets")
            let one = try await server.request("GET", "/v1/secrets/db_password")
            try expectEqual(one.json(SecretView.self).name, "db_password")
            #expect(!["sesame", "AP8K"].contains { (made.text + list.text + one.text).contains($0) })
            let wrong = try await server.request(
                "PUT", "/v1/secrets/x", body: #"{"data":"sesame","encoding":"base65"}"#)
            expectEqual(wrong.status, 400)
            #expect(!wrong.text.contains("sesame"))
            try await expectEqual(server.request("PUT", "/v1/secrets/-x", body: bytes).status, 400)
            try await expectEqual(server.request("DELETE", "/v1/secrets/db_password").status, 204)
            try await expectEqual(server.request("DELETE", "/v1/secrets/db_password").status, 404)
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `a node that is not ready says so but is healthy`() async throws {
        try await withServer(among: ["n1", "n2"]) { server, _ async throws in
            try await expectEqual(server.request("GET", "/health").status, 200)
            let ready = try await server.request("GET", "/ready")
            expectEqual(ready.status, 503)
            expectEqual(ready.problem?.code, .runtimeUnavailable)
        }
    }

    @Test func `metrics of the node and of the API come as text`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb()
            _ = try await server.request("GET", "/v1/nothing")
            let answer = try await server.request("GET", "/metrics")
            expectEqual(answer.headers["content-type"]?.hasPrefix("text/plain"), true)
            #expect(answer.text.contains("hivemind_tasks{state=\"running\"} 1\n"))
            #expect(answer.text.contains("hivemind_api_requests_total{status=\"4xx\"} 1\n"))
        }
    }

    @Test func `configs are compared and set by their tag`() async throws {
        try await withServer { server async throws in
            func put(_ data: String, _ headers: [String: String] = [:]) async throws -> RawConnection.Answer {
                try await server.request(
                    "PUT", "/v1/configs/team%2Fa.json", headers: headers, body: "{\"data\":\"\(data)\"}")
            }
            let first = try await put("1", ["If-None-Match": "*"])
            expectEqual(first.status, 200)
            try expectEqual(first.json(ConfigView.self).name, "team/a.json")
            try expectEqual(first.json(ConfigView.self).created, true)
            let tag = try #require(first.headers["etag"])
            expectEqual(tag, "\"\(try first.json(ConfigView.self).version)\"")
            try await expectEqual(put("2", ["If-None-Match": "*"]).status, 412)
            try await expectEqual(put("2", ["If-Match": "\"99\""]).problem?.code, .preconditionFailed)
            let second = try await put("2", ["If-Match": tag])
            #expect(second.status == 200 && second.headers["etag"] != tag)
            try expectEqual(second.json(ConfigView.self).created, false)
            // The slash may also be written as it is.
            let read = try await server.request("GET", "/v1/configs/team/a.json")
            try expectEqual(read.json(ConfigView.self).data, "2")
            expectEqual(read.headers["etag"], second.headers["etag"])
            let list = try await server.request("GET", "/v1/configs?prefix=team%2F")
            try expectEqual(list.json(ItemList<ConfigView>.self).items.count, 1)
            try await expectEqual(
                server.request("DELETE", "/v1/configs/team%2Fa.json", headers: ["If-Match": tag]).status,
                412)
            try await expectEqual(server.request("DELETE", "/v1/configs/team%2Fa.json").status, 204)
            try await expectEqual(server.request("GET", "/v1/configs/team%2Fa.json").status, 404)
        }
    }

    @Test func `a condition that is not one strong version is refused`() async throws {
        try await withServer { server async throws in
            for tag in ["W/\"3\"", "3", "\"three\"", "\"3\", \"4\"", "*", "\"\""] {
                let answer = try await server.request(
                    "PUT", "/v1/configs/a", headers: ["If-Match": tag], body: #"{"data":""}"#)
                #expect(answer.status == 400 && answer.problem?.hint != nil, "\(tag): \(answer.text)")
            }
        }
    }

    @Test func `two conditions cannot be combined and If-None-Match takes only a star`() async throws {
        try await withServer { server async throws in
            let both = ["If-Match": "\"1\"", "If-None-Match": "*"]
            try await expectEqual(server.request("PUT", "/v1/apps/web", headers: both, body: spec).status, 400)
            try await expectEqual(
                server.request("PUT", "/v1/apps/web", headers: ["If-None-Match": "\"1\""], body: spec).status,
                400)
        }
    }

    @Test func `one connection serves many requests also after refusals`() async throws {
        try await withServer { server async throws in
            let socket = server.socket
            let statuses = try await onThread {
                let connection = try RawConnection(socket)
                return try ["/v1/apps", "/v1/nothing", "/v1/apps/gone", "/version"].map {
                    try connection.request("GET", $0).status
                }
            }
            expectEqual(statuses, [200, 404, 404, 200])
        }
    }

    @Test func `a route check does not read the body of the app's response`() async throws {
        let proxy = try await LoopbackServer.start { bytes, _ in
            guard LoopbackServer.request(&bytes) != nil else { return [] }
            return [.say("HTTP/1.1 200 OK\r\nContent-Length: 16000000\r\n\r\nstart")]
        }
        defer { proxy.close() }
        let port = UInt16(proxy.port)
        try await withServer(SimulatedNode.Options(configure: { $0.webPorts.http = port })) { server async throws in
            try await server.node.deployWeb()
            let route = #"{"app":"web","port":80,"https":"off"}"#
            try await expectEqual(server.request("PUT", "/v1/routes/*.a.example", body: route).status, 201)
            // The check of a wildcard makes no DNS query.
            let answer = try await server.request("GET", "/v1/route-checks/*.a.example")
            let steps = try answer.json(WebRouteCheckView.self).steps
            expectEqual(steps.first { $0.what == "request" }?.passed, true, "\(answer.text)")
        }
    }
}
