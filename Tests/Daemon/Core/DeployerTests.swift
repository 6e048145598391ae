// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Model
import Store
import Testing

@testable import AppManagement
@testable import Backend

@Suite struct DeployerTests {
    private static let shop = ObjectKey(name: "shop")

    private func service(_ name: String, _ edit: (inout ServiceSpec) -> Void = { _ in }) -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: "hivemind/hello:1.0", replicas: 0)
        edit(&spec)
        return spec
    }

    private func patch(_ service: String?, _ fields: JSONValue) -> PutAppRequest {
        var request = PutAppRequest(services: [])
        request.patches = [ServicePatch(service: service, fields: fields)]
        return request
    }

    private func send(_ request: PutAppRequest, _ server: TestServer, plan: Bool = false, query: String = "")
        async throws -> RawConnection.Answer
    {
        try await server.request(
            plan ? "POST" : "PUT", "/v1/apps/shop\(plan ? "/plan" : "")\(query)",
            body: String(decoding: try JSON.encode(request), as: UTF8.self))
    }

    private func rows(_ server: TestServer) async throws -> [ServiceRow] {
        try await server.node.backend.state.read { try $0.services(of: Self.shop).filter { !$0.removed } }
    }

    @Test func `the plan and the answer name the same losses, the gravest first`() async throws {
        try await withServer { server async throws in
            let web = service("web") { spec in
                spec.mounts = [MountSpec(source: .volume("shop-web-data"), target: "/data")]
                spec.user = "7"
            }
            try await expectEqual(send(PutAppRequest(services: [web, service("db")]), server).status, 202)
            let request = PutAppRequest(services: [service("web")])
            let plan = try await send(request, server, plan: true).json(AppPlanView.self)
            expectEqual(plan.losses?.map(\.kind), [.service, .volume, .setting])
            expectEqual(plan.changes?.contains { $0.field == "volume /data" && $0.to == nil }, true)
            try await expectEqual(
                send(request, server, query: "?plan=\(plan.id)").json(AppView.self).losses, plan.losses)
            try await expectEqual(send(request, server, query: "?plan=\(plan.id)").status, 412)
        }
    }

    @Test func `concurrent partial deploys all take effect and keep the rest`() async throws {
        try await withServer { server async throws in
            let web = service("web") { $0.user = "7" }
            try await expectEqual(send(PutAppRequest(services: [web, service("db")]), server).status, 202)
            try await withThrowingTaskGroup(of: Int.self) { group in
                for number in 1...3 {
                    var added = PutAppRequest(services: [service("new\(number)")])
                    added.keep = [PutAppRequest.allServices]
                    for request in [added, patch("web", ["environment": .object(["MY_\(number)": "x"])])] {
                        group.addTask { try await send(request, server).status }
                    }
                }
                for try await status in group { expectEqual(status, 202) }
            }
            let all = try await rows(server)
            expectEqual(all.map(\.name), ["db", "new1", "new2", "new3", "web"])
            expectEqual(all.last?.spec.user, "7")
            expectEqual(all.last?.spec.environment.keys.sorted(), ["MY_1", "MY_2", "MY_3"])
        }
    }

    @Test func `a plan and an apply reject a bad request in the same words`() async throws {
        try await withServer { server async throws in
            try await expectEqual(send(patch(nil, ["user": "1"]), server).status, 404)
            try await expectEqual(send(PutAppRequest(services: [service("web"), service("db")]), server).status, 202)
            var recreating = PutAppRequest(services: [service("web")])
            recreating.recreate = ["none"]
            let requests = [
                patch(nil, ["user": "1"]), patch("none", ["user": "1"]), patch("web", ["usr": "1"]),
                patch("web", ["replicas": "many"]), patch("web", ["name": "other"]), patch("web", "text"), recreating,
                PutAppRequest(services: [service("web")], canary: "many"),
            ]
            let before = try await rows(server).map(\.spec)
            for request in requests {
                let (planned, applied) = (try await send(request, server, plan: true), try await send(request, server))
                #expect((400..<500).contains(applied.status), "\(applied.text)")
                expectEqual(planned.status, applied.status)
                expectEqual(planned.problem?.detail, applied.problem?.detail)
            }
            try await expectEqual(rows(server).map(\.spec), before)
        }
    }

    @Test func `a plan rejects a deploy that the grant of its hook does not allow`() async throws {
        try await WorkScene.run(namespace: nil, without: [.secret]) { scene in
            var request = PutAppRequest(services: [WorkScene.web(hook: true)])
            try await expectEqual(scene.team.send("PUT", "/v1/apps/web", json: request).status, 202)
            request.services[0].secrets = [FileSpec(name: "key", target: "/key")]
            request.files = [AppFile(kind: .secret, name: "key", data: SecretBytes([1]))]
            for (method, path) in [("POST", "/v1/apps/web/plan"), ("PUT", "/v1/apps/web")] {
                let answer = try await scene.admin.send(method, path, json: request)
                expectEqual(answer.problem?.detail.contains("keeps the permissions of `ci`"), true, "\(answer.text)")
            }
        }
    }

    @Test func `a deploy recreates only the named services`() async throws {
        try await withServer { server async throws in
            var request = PutAppRequest(services: [service("web"), service("db")])
            try await expectEqual(send(request, server).status, 202)
            request.recreate = ["web"]
            try await expectEqual(send(request, server).status, 202)
            try await expectEqual(rows(server).map(\.generation), [1, 2])
        }
    }

    @Test func `files of any size and backup credentials are written with the release or not at all`() async throws {
        try await withServer { server async throws in
            let backend = server.node.backend, keys = ObjectKey(name: "keys")
            func request(_ byte: UInt8) -> PutAppRequest {
                let rule = VolumeBackupRule(
                    schedule: "7 3 29 2 *", directory: "s3://box/shop",
                    bucket: BucketAccess(credentials: "keys", endpoint: "http://127.0.0.1:1"))
                var automation = ServiceAutomation()
                automation.backups = [DeclaredBackup(mount: "/data", rule: rule)]
                let names = (1...6).map { "shop.conf\($0)" }
                var request = PutAppRequest(services: [
                    service("web") { spec in
                        spec.mounts = [MountSpec(source: .volume("data"), target: "/data")]
                        spec.configs = names.map { FileSpec(name: $0, target: "/\($0)") }
                        spec.automation = automation
                    }
                ])
                let large = SecretBytes(Array(repeating: byte, count: 750_000))
                request.files =
                    names.map { AppFile(kind: .config, name: $0, data: large) }
                    + [AppFile(kind: .secret, name: "keys", data: SecretBytes([byte]))]
                return request
            }
            await #expect(throws: Problem.self) {
                try await Deployer(backend).apply(request(65), for: Self.shop, Deployer.Options(condition: .version(1)))
            }
            #expect(try await SecretStore(backend).secrets(namespace: nil).items.isEmpty)
            for byte: UInt8 in [65, 66] {
                let written = try await Deployer(backend).apply(request(byte), for: Self.shop)
                try await expectEqual(backend.state.read { try $0.newestSecret(keys)?.version }, written.index)
            }
            try await expectEqual(backend.state.read { try $0.ownFiles(of: Self.shop).count }, 6)
        }
    }

    @Test func `a mount records who requested it, outside of the spec`() async throws {
        try await withServer { server async throws in
            let backend = server.node.backend
            var deployer = Deployer(backend)
            deployer.resolve = { name in
                var image = try await ImageChoice(backend).resolve(name)
                image.volumes = ["/cache"]
                return image
            }
            let named = service("shop") { $0.mounts = [MountSpec(source: .volume("shop-data"), target: "/data")] }
            // As version 0.3.0 stored it.
            var old = named
            old.imageDigest = try await ImageChoice(backend).resolve(old.image).digest
            old.mounts.append(MountSpec(source: .volume("shop-cache"), target: "/cache"))
            try await server.node.write(.putApp(PutApp(spec: AppSpec(key: Self.shop, services: [old]))))

            _ = try await deployer.apply(PutAppRequest(services: [named]), for: Self.shop)
            let row = try #require(try await rows(server).first)
            expectEqual(row.spec.mounts.map { ImageVolumes.made($0, service: "shop", app: "shop") }, [false, true])
            expectEqual(row.generation, 1, "the tasks stay")
            try await expectEqual(deployer.apply(PutAppRequest(services: [named]), for: Self.shop).operation, nil)

            let answer = try await server.request("GET", "/v1/apps/shop")
            #expect(!answer.text.contains(#""from_image""#))
            try expectEqual(answer.json(AppView.self).services[0].spec, row.spec)
            try await expectEqual(deployer.apply(patch(nil, [:]), for: Self.shop).operation, nil)
        }
    }
}
