// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// How others find an app that was renamed.
@Suite struct FormerNameTests {
    private func names(of services: [String]) throws -> [String] {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let web = ObjectKey(name: "web"), shop = ObjectKey(name: "shop")
        try ground.deploy(web, services.map { ServiceSpec(name: $0, image: "x", imageDigest: "sha256:x") })
        _ = try ground.settle(web)
        try ground.apply(.renameApp(RenameApp(app: web, name: "shop")))
        let table = try ground.state.read { try Tables.make($0, index: 1).names }
        #expect(table.clients.allSatisfy { $0.app == shop })
        #expect(table.services.allSatisfy { $0.endpoints.count == 1 })
        return table.services.map { "\($0.app)/\($0.service)\($0.isAppDefault ? " default" : "")" }
    }

    @Test func `the new name and the old one lead to the same service`() throws {
        try expectEqual(names(of: ["web"]), ["shop/shop default", "web/shop default", "web/web default"])
    }

    @Test func `services are found below both names, and the old one means what it meant`() throws {
        try expectEqual(
            names(of: ["db", "web"]), ["shop/db", "web/db", "shop/web", "web/web default"])
    }
}
