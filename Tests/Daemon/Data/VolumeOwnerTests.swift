// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import Testing

@testable import AppManagement
@testable import Backend
@testable import Daemon

@Suite struct VolumeOwnerTests {
    private static let volume: String = "shop-test-data"

    private func service(_ project: String?, mounting volume: String? = Self.volume) -> ServiceSpec {
        var spec = ServiceSpec(name: "a", image: "hivemind/hello:1.0")
        spec.replicas = 0
        spec.mounts = volume.map { [MountSpec(source: .volume($0), target: "/data")] } ?? []
        spec.labels["com.docker.compose.project"] = project
        return spec
    }

    private func up(
        _ project: String, claims: Bool = true, plan: Bool = false, _ server: TestServer
    ) async throws -> RawConnection.Answer {
        var request = PutAppRequest(services: [service(project)])
        request.volumes = VolumeClaims(project: claims ? [Self.volume] : [])
        return try await server.request(
            plan ? "POST" : "PUT", "/v1/apps/\(project)\(plan ? "/plan" : "")",
            body: String(decoding: try JSON.encode(request), as: UTF8.self))
    }

    private func delete(_ app: String, _ server: TestServer) async throws {
        try await server.expect([("DELETE", "/v1/apps/\(app)", "", 202)])
        #expect(await eventually { (try? await server.request("GET", "/v1/apps/\(app)").status) == 404 })
    }

    @Test(arguments: [true, false])
    func `a second project does not get the volume of the first, running or not`(isOfVersion030: Bool) async throws {
        try await withServer { server async throws in
            if isOfVersion030 {
                let spec = AppSpec(key: ObjectKey(name: "shop"), services: [service("shop")])
                try await server.node.write(.putApp(PutApp(spec: spec)))
            } else {
                try await expectEqual(up("shop", server).status, 202)
            }
            try await expectEqual(up("shop-test", server).status, 409)
            try await delete("shop", server)
            try await expectEqual(up("shop-test", plan: true, server).status, 409)
            let refusal = try await up("shop-test", server)
            expectEqual(refusal.problem?.detail.contains("belongs to Compose project `shop`"), true, "\(refusal.text)")
            try await expectEqual(up("shop-test", claims: false, server).status, 202, "sharing by name is allowed")
            try await expectEqual(up("shop-test", server).status, 200, "an app keeps what it mounts")
            try await expectEqual(up("shop", server).status, 202)
            try await expectEqual(server.node.features.volumes.volume(ObjectKey(name: Self.volume)).project, "shop")
        }
    }

    @Test func `a deleted volume has no owner`() async throws {
        try await withServer { server async throws in
            try await expectEqual(up("shop", server).status, 202)
            try await delete("shop", server)
            try await server.expect([
                ("DELETE", "/v1/volumes/\(Self.volume)", "", 204), ("PUT", "/v1/volumes/\(Self.volume)", "", 201),
            ])
            try await expectEqual(up("shop-test", server).status, 202)
            try await expectEqual(
                server.node.features.volumes.volume(ObjectKey(name: Self.volume)).project, "shop-test")
        }
    }

    @Test func `only a volume that a deploy creates for an image is anonymous`() async throws {
        try await withServer { server async throws in
            let backend = server.node.backend
            func deploy(_ app: String, mounting volume: String? = nil) async throws {
                var deployer = Deployer(backend)
                deployer.resolve = { name in
                    var image = try await ImageChoice(backend).resolve(name)
                    image.volumes = ["/data"]
                    return image
                }
                let request = PutAppRequest(services: [service(nil, mounting: volume)])
                _ = try await deployer.apply(request, for: ObjectKey(name: app))
            }
            _ = try await server.node.features.volumes.putVolume(ObjectKey(name: "earlier-a-data"))
            try await deploy("earlier")
            try await deploy("named", mounting: "named-a-data")
            try await deploy("image")
            let volumes = try await server.node.features.volumes.volumes(namespace: nil).items
            expectEqual(volumes.map(\.name), ["earlier-a-data", "image-a-data", "named-a-data"])
            expectEqual(volumes.map(\.anonymous), [nil, true, nil])

            var project = service("shop", mounting: "shop-b-a-data")
            project.name = "web"
            _ = try await Deployer(backend).putApp(
                AppSpec(key: ObjectKey(name: "shop"), services: [project]))
            let refusal = await #expect(throws: Problem.self) { try await deploy("shop-b") }
            expectEqual(refusal?.detail.contains("belongs to Compose project `shop`"), true)
        }
    }
}
