// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Model
import Store
import Testing

@testable import Backend
@testable import HTTPAPI

/// A restricted token cannot gain the rights of a workload that another user deployed.
@Suite struct WorkloadGuardTests {
    private static let secret = "MARKER-open-sesame"

    /// An app with a script in a config and a volume, and either a secret or a directory of the node.
    private static func guarded(hasSecret: Bool) -> ServiceSpec {
        var service = ServiceSpec(
            name: "db", image: "db:1", mounts: [MountSpec(source: .volume("data"), target: "/data")])
        service.configs = [FileSpec(name: "script", target: "/start.sh")]
        if hasSecret {
            service.secrets = [FileSpec(name: "password", target: "/run/secrets/password")]
        } else {
            service.mounts.append(MountSpec(source: .bind("/tmp"), target: "/host"))
        }
        return service
    }

    /// - Returns: the task of `db`.
    private func prepare(_ server: TestServer, hasSecret: Bool) async throws -> TaskID {
        let admin = try await server.client("admin", .admin)
        try await admin.send("PUT", "/v1/secrets/password?namespace=team", #"{"data":"\#(Self.secret)"}"#)
        try await server.node.putConfig("script", namespace: "team")
        return try await server.node.deploy("db", [Self.guarded(hasSecret: hasSecret)], namespace: "team")[0].id
    }

    @Test(arguments: [true, false])
    func `a token cannot enter, feed or replace an app that it could not deploy`(hasSecret: Bool) async throws {
        try await withTokenServer { server in
            let task = try await prepare(server, hasSecret: hasSecret)
            let client = try await server.client("ci", namespace: "team", without: hasSecret ? [.secret] : [])
            let session = { (purpose: String) in #"{"task":"\#(task)","purpose":\#(purpose)}"# }
            let mounting = #"{"name":"spy","image":"x","mounts":[{"type":"volume","source":"data","target":"/d"}]}"#
            let feeding =
                #"{"services":[{"name":"spy","image":"x","configs":[{"name":"script","target":"/s"}]}],"files":[{"kind":"config","name":"script","data":"ZW52"}]}"#
            for (method, target, body) in [
                ("PUT", "/v1/configs/script", #"{"data":"env"}"#),
                ("PUT", "/v1/configs/script?dry_run=true", #"{"data":"env"}"#),
                ("PUT", "/v1/apps/spy", feeding), ("POST", "/v1/apps/spy/plan", feeding),
                ("POST", "/v1/sessions", session(#"{"run":{"command":["env"]}}"#)),
                ("POST", "/v1/sessions", session(#"{"read_files":"/"}"#)),
                ("POST", "/v1/sessions", session(#"{"join":true}"#)),
                ("PUT", "/v1/apps/db", #"{"services":[{"name":"db","image":"x"}]}"#),
                ("PUT", "/v1/apps/spy", #"{"services":[\#(mounting)]}"#),
                ("POST", "/v1/jobs", #"{"name":"spy","spec":{"service":\#(mounting)}}"#),
                ("PUT", "/v1/crons/spy", #"{"schedule":"@daily","spec":{"service":\#(mounting)}}"#),
                ("PUT", "/v1/apps/db/autoscale", #"{"min":1,"max":2,"command":["env"],"per_replica":1}"#),
                ("POST", "/v1/volumes/data/files?to=read", nil), ("POST", "/v1/volumes/data/files?to=write", nil),
                ("GET", "/v1/volumes/data/file?path=a", nil), ("DELETE", "/v1/volumes/data/file?path=a", nil),
                ("POST", "/v1/volumes/other/clone", #"{"name":"data"}"#), ("DELETE", "/v1/volumes/data", nil),
                ("POST", "/v1/volumes/data/clone", #"{"name":"copy"}"#),
                ("POST", "/v1/volumes/data/restore", #"{"from":"latest"}"#), ("DELETE", "/v1/apps/db", nil),
            ] as [(String, String, String?)] {
                let answer = try await client.send(method, target, body)
                expectEqual(answer.status, 403, "\(method) \(target) \(body ?? ""): \(answer.text)")
            }
            try await expectEqual(
                Configs(server.node.backend).config(ObjectKey(namespace: "team", name: "script")).data,
                "now")

            try await expectEqual(client.send("PUT", "/v1/configs/other", #"{"data":"x"}"#).status, 200)
            try await expectEqual(client.deploy(ServiceSpec(name: "web", image: "nginx")).status, 202)
            try await expectEqual(client.send("POST", "/v1/apps/db/scale", #"{"replicas":1}"#).status, 202)
            let full = try await server.client("ops")
            try await expectEqual(full.send("PUT", "/v1/configs/script?namespace=team", #"{"data":"x"}"#).status, 200)
        }
    }

    @Test func `a token without the right secret cannot run, change or feed a schedule that has secrets`() async throws
    {
        try await withTokenServer { server in
            _ = try await prepare(server, hasSecret: true)
            let report = #"{"name":"report","image":"report:1","secrets":[{"name":"password","target":"/p"}]}"#
            let owner = try await server.client("owner", namespace: "team")
            let put = try await owner.send(
                "PUT", "/v1/crons/report", #"{"schedule":"@yearly","spec":{"service":\#(report)}}"#)
            try #require(put.status == 201, "\(put.text)")
            let client = try await server.client("ci", namespace: "team", without: [.secret])
            for (method, target, body) in [
                ("POST", "/v1/crons/report/trigger", nil), ("POST", "/v1/images/import?name=report:1", "tar"),
                ("PUT", "/v1/crons/report", #"{"schedule":"@daily","spec":{"service":{"name":"report","image":"x"}}}"#),
                (
                    "POST", "/v1/apps/web/plan",
                    #"{"services":[{"name":"web","image":"x"}],"given":{"secret/password":"1-2"}}"#
                ),
            ] as [(String, String, String?)] {
                let answer = try await client.send(method, target, body)
                expectEqual(answer.status, 403, "\(method) \(target): \(answer.text)")
            }
            try await expectEqual(client.send("POST", "/v1/images/import?name=other:1", "tar").status, 200)
            try await expectEqual(owner.send("POST", "/v1/crons/report/trigger").status, 201)
        }
    }

    @Test(arguments: [true, false])
    func `a limited token cannot supply the image that a project is about to build`(isBound: Bool) async throws {
        try await withTokenServer { server in
            let job = ProjectJob(app: ObjectKey(namespace: "team", name: "shop"), origin: .commit, directory: "")
            let image = "\(job.imagePrefix)web:0123456789abcdef"
            let namespace: String? = isBound ? "team" : nil
            let without: [APIRight] = isBound ? [] : [.secret]
            let client = try await server.client("ci", namespace: namespace, without: without)
            try await expectEqual(client.send("POST", "/v1/images/import?name=own:1", "tar").status, 200)
            let imported = try await client.send("POST", "/v1/images/import?name=\(image)", "tar")
            let tagged = try await client.send("POST", "/v1/images/tag", #"{"image":"own:1","target":"\#(image)"}"#)
            for answer in [imported, tagged] {
                #expect(answer.status == 403 && answer.text.contains("reserved"), "\(answer.text)")
            }
            let full = try await server.client("ops")
            try await expectEqual(full.send("POST", "/v1/images/import?name=\(image)", "tar").status, 200)

            let caller = Caller(kind: .token, name: "ci", role: .operator, namespace: namespace, without: without)
            let check = try await server.node.backend.imageNameCheck(for: caller, projectPrefix: job.imagePrefix)
            try check(image)
            #expect(throws: Problem.self) { try check("\(ProjectJob.imagePrefix)team/shop2/web:1") }
        }
    }

    @Test func `a limited token cannot import an image under a name that pins a digest`() async throws {
        try await withTokenServer { server in
            let client = try await server.client("ci", without: [.secret])
            let digest = "sha256:" + String(repeating: "a", count: 64)
            for name in ["base@\(digest)", "base:1@\(digest)"] {
                let answer = try await client.send("POST", "/v1/images/import?name=\(name)", "tar")
                #expect(answer.status == 403 && answer.text.contains("a name with a digest"), "\(answer.text)")
            }
        }
    }

    @Test func `a token cannot reach a protected volume through the standby of its group`() async throws {
        try await withTokenServer { server in
            _ = try await prepare(server, hasSecret: false)
            let mounts = ["data", "cache"].map { MountSpec(source: .volume($0), target: "/\($0)") }
            let service = ServiceSpec(name: "web", image: "nginx", mounts: mounts)
            try await server.node.deploy("web", [service], namespace: "team")
            let client = try await server.client("ci", namespace: "team")
            let rule = #"{"every_seconds":60}"#
            for (method, action, body) in [
                ("PUT", "standby", rule), ("POST", "standby/sync", nil), ("POST", "failover", nil),
                ("DELETE", "standby", nil),
            ] as [(String, String, String?)] {
                let answer = try await client.send(method, "/v1/volumes/cache/\(action)", body)
                #expect(answer.status == 403 && answer.text.contains("volume `data`"), "\(action): \(answer.text)")
            }
            let full = try await server.client("ops")
            try await expectEqual(full.send("PUT", "/v1/volumes/cache/standby?namespace=team", rule).status, 200)
        }
    }

    @Test(arguments: ["users", "certificate"])
    func `naming a secret in a route needs the right, and its refusal never quotes the secret`(field: String)
        async throws
    {
        try await withTokenServer { server in
            _ = try await prepare(server, hasSecret: true)
            let body = #"{"app":"db","port":80,"\#(field)":"password"}"#
            for (without, statuses) in [([APIRight.secret], [403]), ([], [400, 422])] {
                let client = try await server.client("ci", namespace: "team", without: without)
                let answer = try await client.send("PUT", "/v1/routes/a.example?dry_run=true", body)
                #expect(statuses.contains(answer.status) && !answer.text.contains("MARKER"), "\(answer.text)")
            }
        }
    }

    @Test func `a token without the right secret cannot reach a node, where all secrets are`() throws {
        let caller = Caller(kind: .token, name: "ci", role: .operator, without: [.secret])
        let app = AppSpec(key: ObjectKey(name: "db"), services: [Self.guarded(hasSecret: false)])
        #expect(throws: Problem.self) { try Authorization.judge(caller, app) }
        try Authorization.judge(Caller(kind: .token, name: "ci", role: .operator, without: [.exec]), app)
    }

    @Test func `a bound token cannot raise the limits that protect the other containers of a node`() throws {
        let caller = Caller(kind: .token, name: "t", role: .operator, namespace: "team")
        func app(pids: Int64 = 4096, _ ulimits: [String: Int64] = [:]) -> AppSpec {
            var service = ServiceSpec(name: "web", image: "web:1", resources: Resources(pidsMax: pids))
            service.options = ContainerOptions(ulimits: ulimits.mapValues { ResourceLimit(soft: 0, hard: $0) })
            return AppSpec(key: ObjectKey(namespace: "team", name: "web"), services: [service])
        }
        try Authorization.judge(
            caller, app(pids: Authorization.boundPidsMax, ["rtprio": 0, "nice": 20, "nofile": 65_536]))
        for spec in [app(pids: 4_194_304), app(["rtprio": 99]), app(["rtprio": -1]), app(["nice": 40])] {
            #expect(throws: Problem.self) { try Authorization.judge(caller, spec) }
            try Authorization.judge(.root, spec)
        }
    }

    @Test func `a message of another program loses the secrets that it repeats`() {
        expectEqual(Secret.hide([Secret("<red"), Secret("ted>")], in: "<red"), "<redacted>")
        let text = Secret.hide(
            [Secret("AKIA1234"), Secret("AKIA1234/key"), Secret("a")], in: "bad \u{600}AKIA1234/key and AKIA1234")
        expectEqual(text, "bad \u{600}<redacted> and <redacted>")
    }
}
