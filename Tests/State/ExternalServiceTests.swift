// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct ExternalServiceTests {
    private static func put(_ name: String, _ place: String) throws -> Change {
        .putExternalService(PutExternalService(service: ObjectKey(name: name), place: try ExternalPlace(place)))
    }

    @Test func `a name leads out of the cluster, then elsewhere, then nowhere`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.put("db", "db.example.org:5432")).outcome, .done(.created))
        try expectEqual(fixture.apply(Self.put("db", "db.example.org:5432")).outcome, .done(.unchanged))
        try expectEqual(fixture.apply(Self.put("db", "192.0.2.7:5432")).outcome, .done(.changed))
        let key = ObjectKey(name: "db")
        try expectEqual(fixture.state.read { try $0.externalService(key)?.place.description }, "192.0.2.7:5432")
        let change = Change.removeExternalService(ExternalServiceChange(service: key))
        try expectEqual(fixture.apply(change).outcome, .done(.changed))
        try expectEqual(fixture.refusal(change)?.code, .notFound)
    }

    @Test func `an app and a name that leads out are never called alike`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let web = StateFixture.put("web", [StateFixture.service("web")])
        try fixture.apply(Self.put("web", "web.example.org"))
        try expectEqual(fixture.refusal(web)?.detail.contains("web.example.org"), true)
        try fixture.apply(Self.put("other", "192.0.2.7"))
        try fixture.apply(.removeExternalService(ExternalServiceChange(service: ObjectKey(name: "web"))))
        try fixture.apply(web)
        try fixture.endRollout("web", .succeeded)
        try expectEqual(fixture.refusal(Self.put("web", "web.example.org"))?.code, .conflict)
        let rename = Change.renameApp(RenameApp(app: ObjectKey(name: "web"), name: "other"))
        try expectEqual(fixture.refusal(rename)?.code, .conflict)
        let removal = Change.removeExternalService(ExternalServiceChange(service: ObjectKey(name: "web")))
        try expectEqual(fixture.refusal(removal)?.detail.contains("is an app"), true)
    }

    @Test func `addresses that the cluster gives itself are not outside`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        for place in ["10.210.0.5:80", "10.211.0.2"] {
            try expectEqual(fixture.refusal(Self.put("db", place))?.code, .invalidSpec, "\(place)")
        }
    }

    @Test func `the former name of an app leads there no more`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try fixture.apply(StateFixture.put("web", [StateFixture.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(.renameApp(RenameApp(app: ObjectKey(name: "web"), name: "shop")))
        try expectEqual(fixture.state.read { try $0.aliases() }[ObjectKey(name: "shop")], ["web"])
        try fixture.apply(Self.put("web", "192.0.2.7"))
        #expect(try fixture.state.read { try $0.aliases() }.isEmpty)
    }
}
