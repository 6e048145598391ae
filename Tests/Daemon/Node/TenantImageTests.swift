// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import HTTPAPI
@testable import SimulatedEffects

/// The simulated registry lacks images called `missing`, and wants a login for those below `private/`.
@Suite struct TenantImageTests {
    private static let login = #"{"username":"ada","password":"sesame"}"#

    private func owner(of app: String, in namespace: String, _ server: TestServer) async throws -> String? {
        try await eventually("the task of \(app) is ready") {
            try await Tasks(server.node.backend).tasks(namespace: namespace, app: app, all: false).items.contains(
                where: \.ready)
        }
        return try await server.node.backend.state.read { try $0.services(namespace: namespace, app: app) }.first?.spec
            .imageOwner
    }

    @Test func `a tenant runs the images that it imports, and no other tenant sees, runs or replaces them`()
        async throws
    {
        try await withTokenServer { server in
            let (a, b) = (try await server.client("a", namespace: "a"), try await server.client("b", namespace: "b"))
            let imported = try await a.send("POST", "/v1/images/import?name=missing:1", "tar").json(
                ItemList<ImageSummary>.self)
            expectEqual(imported.items.map(\.name), ["missing:1"])
            expectEqual(imported.items.map(\.namespace), ["a"])
            try await expectEqual(a.deploy(ServiceSpec(name: "web", image: "missing:1")).status, 202)
            try await expectEqual(owner(of: "web", in: "a", server), "a")

            #expect(try await b.send("GET", "/v1/images?all=true").json(ItemList<ImageSummary>.self).items.isEmpty)
            var claimed = ServiceSpec(name: "web", image: "missing:1", imageDigest: imported.items[0].digest)
            claimed.imageOwner = "a"
            for service in [
                claimed, ServiceSpec(name: "web", image: "missing:1"), ServiceSpec(name: "web", image: "a//missing:1"),
            ] {
                #expect((400..<500).contains(try await b.deploy(service).status), "\(service.image)")
            }
            for (method, target, body, status) in [
                ("GET", "/v1/images?owner=a", nil, 403), ("GET", "/v1/images/archive?name=a//missing:1", nil, 403),
                ("GET", "/v1/images/details?name=missing:1", nil, 404),
                ("DELETE", "/v1/images?name=missing:1", nil, 404),
                ("POST", "/v1/images/import?name=a//missing:1", "tar", 403),
                ("POST", "/v1/images/tag", #"{"image":"a//missing:1","target":"mine:1"}"#, 403),
            ] as [(String, String, String?, Int)] {
                try await expectEqual(b.send(method, target, body).status, status, "\(method) \(target)")
            }
            let admin = try await server.client("admin", .admin)
            try await expectEqual(
                admin.send("GET", "/v1/images?all=true").json(ItemList<ImageSummary>.self).items.map(
                    \.namespace), ["a"])
        }
    }

    @Test func `an import without an owner and a cluster-wide login serve every namespace`() async throws {
        try await withTokenServer { server in
            let (admin, a) = (try await server.client("admin", .admin), try await server.client("a", namespace: "a"))
            try await admin.send("POST", "/v1/images/import?name=missing:1", "tar")
            try await admin.send("PUT", "/v1/registries/r.example?owner=*", Self.login)
            try await expectEqual(a.deploy(ServiceSpec(name: "web", image: "missing:1")).status, 202)
            try await expectEqual(owner(of: "web", in: "a", server), nil)
            try await expectEqual(a.deploy(ServiceSpec(name: "api", image: "r.example/private/api:1")).status, 202)
            try await expectEqual(owner(of: "api", in: "a", server), "a")
            // The tenant may pull with the cluster's login, and do nothing else with it.
            #expect(try await a.send("GET", "/v1/registries").json(ItemList<RegistryLoginView>.self).items.isEmpty)
            try await expectEqual(a.send("DELETE", "/v1/registries/r.example").status, 404)
            let push = try await a.send("POST", "/v1/images/push", #"{"image":"r.example/private/api:1"}"#)
            #expect(push.text.contains("needs its own login"), "\(push.text)")
        }
    }

    @Test func `a tenant's registry login serves its namespace alone`() async throws {
        try await withTokenServer { server in
            let (a, b) = (try await server.client("a", namespace: "a"), try await server.client("b", namespace: "b"))
            try await expectEqual(
                a.send("PUT", "/v1/registries/r.example", Self.login).json(RegistryLoginView.self).namespace,
                "a")
            let service = ServiceSpec(name: "api", image: "r.example/private/api:1")
            try await expectEqual(a.deploy(service).status, 202)
            try await expectEqual(owner(of: "api", in: "a", server), "a")
            #expect(try await b.deploy(service).text.contains("registry_denied"))
            #expect(try await b.send("GET", "/v1/registries").json(ItemList<RegistryLoginView>.self).items.isEmpty)
            try await b.send("PUT", "/v1/registries/r.example", #"{"username":"bob","password":"other"}"#)
            try await expectEqual(
                a.send("GET", "/v1/registries").json(ItemList<RegistryLoginView>.self).items.map(\.username),
                ["ada"])
            server.node.runtime.moveTag("a//\(service.image)", to: "sha256:other")
            let agent = ServiceSpec(name: "agent", image: service.image, capabilitiesAdd: ["CAP_NET_ADMIN"])
            try await expectEqual(server.client("admin", .admin).deploy(agent, query: "?namespace=a").status, 409)
        }
    }

    @Test func `an app that reaches its node never takes a tenant's image`() async throws {
        try await withTokenServer { server in
            try await server.client("a", namespace: "a").send("POST", "/v1/images/import?name=agent:1", "tar")
            try await server.node.deploy(
                "agent", [ServiceSpec(name: "agent", image: "agent:1", capabilitiesAdd: ["CAP_NET_ADMIN"])],
                namespace: "a")
            try await expectEqual(owner(of: "agent", in: "a", server), nil)
        }
    }

    @Test(arguments: ["default", "a"])
    func `an admin's login and build serve only the namespace of the request`(namespace: String) async throws {
        try await withTokenServer { server in
            let (admin, b) = (try await server.client("admin", .admin), try await server.client("b", namespace: "b"))
            try await admin.send("PUT", "/v1/registries/r.example?namespace=\(namespace)", Self.login)
            try await admin.send("POST", "/v1/images/import?name=missing:1&built=true&namespace=\(namespace)", "tar")
            for (app, image) in [("built", "missing:1"), ("pulled", "r.example/private/api:1")] {
                let service = ServiceSpec(name: app, image: image, capabilitiesAdd: ["CAP_NET_ADMIN"])
                try await server.node.deploy(app, [service], namespace: namespace)
                try await expectEqual(owner(of: app, in: namespace, server), namespace)
                try await expectEqual(b.deploy(ServiceSpec(name: app, image: image)).status / 100, 4, "\(image)")
            }
            let tag = #"{"image":"missing:1","target":"missing:1"}"#
            try await expectEqual(b.send("POST", "/v1/images/tag?owner=*", tag).status, 403)
            try await admin.send("POST", "/v1/images/tag?owner=*&namespace=\(namespace)", tag)
            try await expectEqual(b.deploy(ServiceSpec(name: "built", image: "missing:1")).status, 202)
        }
    }

    @Test func `a tenant cannot replace the image of an app that reaches its node`() async throws {
        try await withTokenServer { server in
            let (admin, a) = (try await server.client("admin", .admin), try await server.client("a", namespace: "a"))
            try await admin.send("POST", "/v1/images/import?name=missing:1&owner=a", "tar")
            let service = ServiceSpec(name: "agent", image: "missing:1", capabilitiesAdd: ["CAP_NET_ADMIN"])
            try await server.node.deploy("agent", [service], namespace: "a")
            try await expectEqual(a.send("POST", "/v1/images/import?name=missing:1", "tar").status, 403)
            try await expectEqual(a.send("POST", "/v1/images/import?name=missing:2", "tar").status, 200)
        }
    }

    @Test func `only a trusted import or a login lets a namespace's image reach a node`() {
        #expect(ImageSupply(own: .trusted, shared: .trusted).isTrustedOwn)
        #expect(ImageSupply(own: .pulled, hasOwnLogin: true).isTrustedOwn)
        #expect(!ImageSupply(own: .pulled).isTrustedOwn)
        #expect(!ImageSupply(own: .imported, hasOwnLogin: true).isTrustedOwn)
        #expect(!ImageSupply(shared: .trusted, hasOwnLogin: true).isTrustedOwn)
    }

    @Test func `a tenant that deploys an unchanged app of the cluster's images makes no release`() async throws {
        try await withTokenServer { server in
            try await server.node.deploy("web", namespace: "a")
            let answer = try await server.client("a", namespace: "a").deploy(ServiceSpec(name: "web", image: "nginx"))
            try expectEqual(answer.json(AppView.self).release, 1)
        }
    }

    @Test func `a tenant gets the cluster's copy of an image neither by digest nor from a local registry`() {
        #expect(!ImageSupply(shared: .pulled).isOwn(isBound: true, pull: .always))
        #expect(ImageSupply(shared: .pulled, isPinned: true).isOwn(isBound: true, pull: .never))
        #expect(ImageSupply(shared: .pulled, isLocalRegistry: true).isOwn(isBound: true, pull: .always))
        #expect(!ImageSupply(shared: .imported, isLocalRegistry: true).isOwn(isBound: true, pull: .always))
    }
}
