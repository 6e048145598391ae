// SPDX-License-Identifier: Apache-2.0
import Foundation
import Model
import Synchronization
import Testing

@testable import Daemon

@Suite struct APIRouteTests {
    private let spec = #"{"services":[{"name":"web","image":"nginx"}]}"#

    @Test func `lists and objects answer with the index they were read at and objects with a tag`() async throws {
        try await withServer { server async throws in
            let list = try await server.request("GET", "/v1/apps")
            #expect(list.status == 200)
            #expect(list.headers["hivemind-index"] == "9")
            #expect(try list.json(ItemList<AppView>.self).items.map(\.name) == ["web"])
            let other = try await server.request("GET", "/v1/apps?namespace=other")
            #expect(try other.json(ItemList<AppView>.self).items.isEmpty)
            let app = try await server.request("GET", "/v1/apps/web?consistency=local")
            #expect(app.headers["etag"] == "\"5\"")
            #expect(app.headers["hivemind-index"] == "7")
            #expect(app.headers["content-type"] == "application/json")
        }
    }

    @Test func `a deploy is accepted with the place to follow it`() async throws {
        let backend = FakeBackend()
        try await withServer(backend) { server async throws in
            let body = #"{"services":[{"name":"web","image":"nginx","capabilities_add":["net_admin"]}]}"#
            let answer = try await server.request("PUT", "/v1/apps/web?namespace=shop", body: body)
            #expect(answer.status == 202)
            #expect(answer.headers["location"] == "/v1/operations/op1")
            #expect(answer.headers["hivemind-index"] == "11")
            let put = try #require(backend.state.withLock { $0.puts.first })
            #expect(put.0.key == ObjectKey(namespace: "shop", name: "web"))
            #expect(put.0.services.first?.capabilitiesAdd == ["CAP_NET_ADMIN"])
            #expect(put.1 == .none)
            backend.state.withLock { $0.unchanged = true }
            let again = try await server.request("PUT", "/v1/apps/web", headers: ["If-Match": "\"5\""], body: body)
            #expect(again.status == 200)
            #expect(again.headers["location"] == nil)
            #expect(backend.state.withLock { $0.puts.last?.1 } == .version(5))
        }
    }

    @Test func `an idempotency key counts for one resource and reaches the change`() async throws {
        let backend = FakeBackend()
        try await withServer(backend) { server async throws in
            for path in ["/v1/apps/web/restart", "/v1/apps/web/restart?namespace=shop"] {
                #expect(try await server.request("POST", path, headers: ["Idempotency-Key": "k1"]).status == 202)
            }
            #expect(try await server.request("POST", "/v1/apps/web/scale", body: #"{"replicas":3}"#).status == 202)
            #expect(
                backend.state.withLock { $0.idempotencyKeys }
                    == ["/v1/apps/web/restart default k1", "/v1/apps/web/restart shop k1", nil])
        }
    }

    @Test(
        arguments: [
            ("POST", "/v1/apps/web/scale", #"{"replicas":3}"#, 202), ("POST", "/v1/apps/web/restart", "", 202),
            ("GET", "/openai/v1/models", "", 200), ("POST", "/openai/v1/chat/completions", #"{"model":"none"}"#, 404),
            ("GET", "/openai/v1/models/none", "", 404),
            ("POST", "/openai/v1/completions", "", 400), ("POST", "/openai/v1/embeddings", #"{"input":"a"}"#, 400),
            ("POST", "/v1/apps/web/plan", #"{"services":[{"name":"web","image":"nginx"}]}"#, 200),
            ("POST", "/v1/apps/web/plan?plan=old", #"{"services":[{"name":"web","image":"nginx"}]}"#, 412),
            ("PUT", "/v1/apps/web?plan=old", #"{"services":[{"name":"web","image":"nginx"}]}"#, 412),
            ("PUT", "/v1/apps/web?plan=5-plan", #"{"services":[{"name":"web","image":"nginx"}]}"#, 202),
            ("POST", "/v1/apps/web/plan", #"{"services":[]}"#, 422),
            ("POST", "/v1/apps/web/stop?service=db", "", 202), ("POST", "/v1/apps/web/stop?service=D%20B", "", 400),
            ("POST", "/v1/apps/web/stop", "", 202), ("POST", "/v1/apps/web/start", "", 202),
            ("GET", "/v1/apps/web/releases", "", 200), ("POST", "/v1/apps/web/rollback", "", 202),
            ("POST", "/v1/apps/web/rollout", #"{"step":"promote"}"#, 202),
            ("POST", "/v1/apps/web/rename", #"{"name":"shop"}"#, 200),
            ("POST", "/v1/apps/web/rename", #"{"name":"-"}"#, 400),
            ("POST", "/v1/apps/web/rollout", #"{"step":"hurry"}"#, 400),
            ("POST", "/v1/apps/web/rollback", #"{"to":2}"#, 202), ("POST", "/v1/tasks/t1/kill", "", 204),
            ("POST", "/v1/tasks/t1/kill", #"{"signal":"SIGNAL"}"#, 400),
            ("POST", "/v1/tasks/t1/pause", "", 200), ("POST", "/v1/tasks/t1/unpause", "", 200),
            ("DELETE", "/v1/apps/web", "", 202), ("GET", "/v1/tasks?app=web&all=true", "", 200),
            ("GET", "/v1/logs?target=web", "", 200),
            ("GET", "/v1/tasks/t1/processes", "", 200), ("GET", "/v1/tasks/t9/processes", "", 404),
            ("GET", "/v1/stats?app=web&task=t1,t2", "", 200), ("GET", "/v1/stats?app=no/name", "", 400),
            (
                "GET",
                "/v1/metrics/range?name=cpu_percent&target=web&from=2026-03-01T12:30:05Z&to=2026-03-01T13:30:05Z&step=600",
                "", 200
            ),
            ("GET", "/v1/metrics/range", "", 400), ("GET", "/v1/metrics/range?name=cpu_percent&step=fast", "", 400),
            ("GET", "/v1/metrics/range?name=cpu_percent&from=yesterday", "", 400),
            ("GET", "/v1/metrics/targets", "", 200),
            ("GET", "/v1/system/df", "", 200), ("GET", "/v1/system/prune?volumes=true", "", 200),
            ("GET", "/v1/system/prune?volumes=all", "", 400), ("POST", "/v1/system/prune", #"{"items":[]}"#, 200),
            ("POST", "/v1/system/prune", "{}", 400),
            ("GET", "/v1/services", "", 200), ("GET", "/v1/services/web", "", 200), ("GET", "/v1/nodes", "", 200),
            ("POST", "/v1/volumes/data/files?to=read", "", 201), ("POST", "/v1/volumes/data/files?to=here", "", 400),
            ("POST", "/v1/volumes/none/files?to=write", "", 404), ("GET", "/v1/volumes/data/files?path=a", "", 200),
            ("GET", "/v1/volumes/data/files?path=%00", "", 400),
            ("POST", "/v1/volumes/data/backups", #"{"directory":"restic:/r","creates":true}"#, 201),
            ("POST", "/v1/volumes/data/backups", #"{"directory":"/r","creates":true}"#, 400),
            ("GET", "/v1/sessions/none/output", "", 404), ("POST", "/v1/sessions/none/input", "x", 404),
            ("PUT", "/v1/sessions/none/input", "x", 404),
            ("POST", "/v1/sessions/none/resize", #"{"columns":1,"rows":1}"#, 404),
            ("POST", "/v1/sessions/none/signal", #"{"signal":"SIGINT"}"#, 404),
            ("PATCH", "/v1/nodes/n1", #"{"labels": {"zone": "eu", "old": null}}"#, 404),
            ("GET", "/v1/why/app/web", "", 200),
            ("GET", "/v1/schema/app", "", 200), ("GET", "/v1/status", "", 200), ("GET", "/v1/cluster", "", 200),
            ("GET", "/v1/snapshots", "", 200),
            ("POST", "/v1/backup", "", 507),
            ("POST", "/v1/renew", #"{"certificate":"","request":"","signature":""}"#, 403),
            ("POST", "/v1/snapshots", "", 201), ("POST", "/v1/cluster/transfer-leader", "", 200),
            ("GET", "/v1/volumes", "", 200),
            ("GET", "/v1/volumes/data", "", 200), ("PUT", "/v1/volumes/new", "", 201),
            ("PUT", "/v1/volumes/old", "", 200),
            ("DELETE", "/v1/volumes/data", "", 204), ("GET", "/v1/images", "", 200),
            ("POST", "/v1/volumes/data/rename", #"{"name":"notes"}"#, 200),
            ("POST", "/v1/volumes/data/rename", #"{"name":"My notes"}"#, 400),
            ("POST", "/v1/volumes/data/move", #"{"to":"n2"}"#, 202), ("POST", "/v1/volumes/data/move", "{}", 400),
            ("POST", "/v1/volumes/data/move", #"{"to":"none"}"#, 404), ("GET", "/v1/volumes/data/move", "", 200),
            ("DELETE", "/v1/volumes/data/move", "", 200), ("GET", "/v1/volumes/data/backups", "", 200),
            ("PUT", "/v1/volumes/data/backups", #"{"schedule":"@daily","directory":"/mnt"}"#, 201),
            ("PUT", "/v1/volumes/data/backups", #"{"schedule":"@daily","directory":"mnt"}"#, 400),
            ("PUT", "/v1/volumes/data/backups", #"{"schedule":"@daily","directory":"/mnt","keep":0}"#, 400),
            ("DELETE", "/v1/volumes/data/backups", "", 204), ("GET", "/v1/volumes/data/backups?look=true", "", 200),
            ("POST", "/v1/volumes/data/backups", #"{"directory":"s3://b/p","bucket":{"credentials":"keys"}}"#, 201),
            ("POST", "/v1/volumes/data/backups", #"{"directory":"/mnt","bucket":{"credentials":"keys"}}"#, 400),
            ("POST", "/v1/volumes/data/backups", #"{"directory":"s3://b/../p"}"#, 400),
            ("POST", "/v1/volumes/data/restore", #"{"from":"latest"}"#, 201),
            ("POST", "/v1/volumes/data/restore", #"{"from":"s3://b/p/f.tar","test":true}"#, 201),
            ("POST", "/v1/volumes/data/restore", #"{"from":"f.tar"}"#, 400),
            ("POST", "/v1/volumes/data/clone", #"{"name":"copy"}"#, 201),
            ("POST", "/v1/volumes/data/clone", #"{"name":"A copy"}"#, 400),
            ("POST", "/v1/hub/search", #"{"query":"qwen"}"#, 200), ("POST", "/v1/hub/search", "{}", 400),
            ("POST", "/v1/hub/model", #"{"model":"a/m"}"#, 200), ("POST", "/v1/hub/refresh", "{}", 200),
            ("GET", "/v1/weights", "", 200),
            ("POST", "/v1/weights", #"{"model":"a/m"}"#, 202),
            ("POST", "/v1/weights", #"{"model":"a/m","name":"there"}"#, 200),
            ("GET", "/v1/weights/m", "", 200), ("POST", "/v1/weights/m/verify", "", 202),
            ("DELETE", "/v1/weights/m", "", 204),
            ("DELETE", "/v1/weights/there?unfinished=true", "", 409), ("GET", "/v1/weights-rooms", "", 200),
            ("GET", "/v1/images/pulls", "", 200), ("GET", "/v1/images/pulls?all=true", "", 200),
            ("GET", "/v1/images/blobs", "", 400), ("GET", "/v1/images/blobs?digest=sha256:0a", "", 400),
            ("GET", "/v1/images/pushes", "", 200), ("GET", "/v1/images/details?name=nginx", "", 200),
            ("GET", "/v1/images/details", "", 400), ("GET", "/v1/images/archive?name=nginx,redis", "", 200),
            ("POST", "/v1/images/tag", #"{"image":"nginx","target":"web:1"}"#, 200),
            ("POST", "/v1/images/tag", #"{"image":"nginx","target":"web 1"}"#, 400),
            ("POST", "/v1/images/push", #"{"image":"nginx"}"#, 200),
            ("POST", "/v1/images/pull", #"{"image":"nginx"}"#, 200), ("DELETE", "/v1/images?name=nginx", "", 204),
            ("GET", "/v1/registries", "", 200), ("DELETE", "/v1/registries/absent.example", "", 404),
            ("PUT", "/v1/registries/reg.example:5000", #"{"username":"ada","password":"right"}"#, 200),
            ("PUT", "/v1/registries/reg.example", #"{"username":"ada","password":"wrong"}"#, 422),
            ("PUT", "/v1/registries/no_host", #"{"username":"ada","password":"right"}"#, 400),
            ("POST", "/v1/query", #"{"sql":"select 1"}"#, 200), ("GET", "/version", "", 200),
            ("GET", "/health", "", 200),
            ("GET", "/v1/quotas", "", 200), ("GET", "/v1/quotas/team", "", 200), ("GET", "/v1/quotas/T%20", "", 400),
            ("PUT", "/v1/quotas/team", #"{"tasks":5}"#, 201), ("PUT", "/v1/quotas/team", "{}", 422),
            ("PUT", "/v1/quotas/team", #"{"memory_bytes":-1}"#, 422), ("DELETE", "/v1/quotas/team", "", 204),
            ("GET", "/ready", "", 200), ("GET", "/metrics", "", 200), ("HEAD", "/v1/apps", "", 200),
        ] as [(String, String, String, Int)])
    func `each operation answers with its status`(
        _ row: (method: String, target: String, body: String, status: Int)
    ) async throws {
        try await withServer { server async throws in
            let answer = try await server.request(row.method, row.target, body: row.body.isEmpty ? nil : row.body)
            #expect(answer.status == row.status, "\(answer.text)")
            #expect(answer.headers["x-request-id"]?.isEmpty == false)
        }
    }

    @Test func `which blobs a node has is asked by their digests`() async throws {
        let digest = "sha256:" + String(repeating: "0a", count: 32)
        try await withServer { server async throws in
            let answer = try await server.request("GET", "/v1/images/blobs?digest=\(digest)")
            #expect(answer.status == 200 && answer.text.contains(digest), "\(answer.text)")
        }
    }

    @Test func `a registry is one by all its names, and its password goes in and never out`() async throws {
        let backend = FakeBackend()
        try await withServer(backend) { server async throws in
            let body = #"{"username":"ada","password":"open sesame"}"#
            // As Docker calls Docker Hub.
            let made = try await server.request(
                "PUT", "/v1/registries/https%3A%2F%2Findex.docker.io%2Fv1%2F", body: body)
            #expect(try made.json(RegistryLoginView.self).registry == "docker.io")
            let list = try await server.request("GET", "/v1/registries")
            #expect(try list.json(ItemList<RegistryLoginView>.self).items.map(\.username) == ["ada"])
            #expect(!(made.text + list.text).contains("sesame"))
            #expect(try await server.request("DELETE", "/v1/registries/docker.io").status == 204)
            #expect(backend.state.withLock { $0.logins.isEmpty })
        }
    }

    @Test func `a secret goes in as text or any bytes, and never out`() async throws {
        let backend = FakeBackend()
        try await withServer(backend) { server async throws in
            let key = ObjectKey(name: "db_password")
            let made = try await server.request("PUT", "/v1/secrets/db_password", body: #"{"data":"sesame\n"}"#)
            #expect(made.status == 201 && made.headers["etag"] == "\"8\"")
            #expect(backend.state.withLock { $0.secrets[key] }?.bytes == Array("sesame\n".utf8))
            let bytes = #"{"data":"AP8K","encoding":"base64"}"#
            #expect(try await server.request("PUT", "/v1/secrets/db_password", body: bytes).status == 200)
            #expect(backend.state.withLock { $0.secrets[key] }?.bytes == [0, 255, 10])
            let list = try await server.request("GET", "/v1/secrets")
            let one = try await server.request("GET", "/v1/secrets/db_password")
            #expect(try one.json(SecretView.self).name == "db_password")
            #expect(!["sesame", "AP8K"].contains { (made.text + list.text + one.text).contains($0) })
            let wrong = try await server.request(
                "PUT", "/v1/secrets/x", body: #"{"data":"sesame","encoding":"base65"}"#)
            #expect(wrong.status == 400 && !wrong.text.contains("sesame"))
            #expect(try await server.request("PUT", "/v1/secrets/-x", body: bytes).status == 400)
            #expect(try await server.request("DELETE", "/v1/secrets/db_password").status == 204)
            #expect(try await server.request("DELETE", "/v1/secrets/db_password").status == 404)
        }
    }

    @Test func `a node that is not ready says so but is healthy`() async throws {
        let backend = FakeBackend()
        backend.state.withLock { $0.isReady = false }
        try await withServer(backend) { server async throws in
            #expect(try await server.request("GET", "/health").status == 200)
            let ready = try await server.request("GET", "/ready")
            #expect(ready.status == 503)
            #expect(ready.problem?.code == .runtimeUnavailable)
        }
    }

    @Test func `metrics of the node and of the API come as text`() async throws {
        try await withServer { server async throws in
            _ = try await server.request("GET", "/v1/nothing")
            let answer = try await server.request("GET", "/metrics")
            #expect(answer.headers["content-type"]?.hasPrefix("text/plain") == true)
            #expect(answer.text.contains("hivemind_tasks 1\n"))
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
            #expect(first.status == 200)
            #expect(try first.json(ConfigView.self).name == "team/a.json")
            let tag = try #require(first.headers["etag"])
            #expect(tag == "\"8\"")
            #expect(try await put("2", ["If-None-Match": "*"]).status == 412)
            #expect(try await put("2", ["If-Match": "\"99\""]).problem?.code == .preconditionFailed)
            #expect(try await put("2", ["If-Match": tag]).status == 200)
            // The slash may also be written as it is.
            let read = try await server.request("GET", "/v1/configs/team/a.json")
            #expect(try read.json(ConfigView.self).data == "2")
            #expect(read.headers["etag"] == "\"9\"")
            let list = try await server.request("GET", "/v1/configs?prefix=team%2F")
            #expect(try list.json(ItemList<ConfigView>.self).items.count == 1)
            #expect(
                try await server.request("DELETE", "/v1/configs/team%2Fa.json", headers: ["If-Match": "\"8\""]).status
                    == 412)
            #expect(try await server.request("DELETE", "/v1/configs/team%2Fa.json").status == 204)
            #expect(try await server.request("GET", "/v1/configs/team%2Fa.json").status == 404)
        }
    }

    @Test(arguments: ["W/\"3\"", "3", "\"three\"", "\"3\", \"4\"", "*", "\"\""])
    func `a condition that is not one strong version is refused`(tag: String) async throws {
        try await withServer { server async throws in
            let answer = try await server.request(
                "PUT", "/v1/configs/a", headers: ["If-Match": tag], body: #"{"data":""}"#)
            #expect(answer.status == 400)
            #expect(answer.problem?.hint != nil)
        }
    }

    @Test func `two conditions cannot be combined and If-None-Match takes only a star`() async throws {
        try await withServer { server async throws in
            let both = ["If-Match": "\"1\"", "If-None-Match": "*"]
            #expect(try await server.request("PUT", "/v1/apps/web", headers: both, body: spec).status == 400)
            #expect(
                try await server.request("PUT", "/v1/apps/web", headers: ["If-None-Match": "\"1\""], body: spec).status
                    == 400)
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
            #expect(statuses == [200, 404, 404, 200])
        }
    }
}
