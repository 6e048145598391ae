// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct RouteInheritanceTests {
    private let fixture: StateFixture

    init() throws {
        fixture = try StateFixture()
        var node = StateFixture.node("node1", subnet: "10.210.0.0/24")
        node.version = BuildInfo.version
        try fixture.apply(.putNode(node))
        for name in ["web", "api"] {
            let spec = AppSpec(key: ObjectKey(name: name), services: [ServiceSpec(name: name, image: "web:1")])
            try fixture.apply(.putApp(PutApp(spec: spec)))
        }
    }

    private func rise() throws { try fixture.apply(.raiseLevel(RaiseLevel(level: .level9))) }

    private func put(
        _ address: String, app: String = "web", users: String? = nil, allow: String? = nil, isPublic: Bool? = nil
    ) throws {
        var spec = WebRouteSpec(app: app, port: 80)
        (spec.users, spec.allow, spec.public) = (users, allow.flatMap { IPSubnet($0) }.map { [$0] }, isPublic)
        try fixture.apply(.putWebRoute(PutWebRoute(address: WebAddress(address), namespace: "default", spec: spec)))
    }

    /// As in `staff 10.0.0.0/8`; empty for an open route.
    private func access(_ address: String) throws -> String {
        let access: RouteAccess = try fixture.state.read { view in
            try RouteInheritance(view).access(of: try #require(try view.webRoute(WebAddress(address))))
        }
        return [access.users?.name, access.allow?.first?.description].compactMap(\.self).joined(separator: " ")
    }

    @Test func `a route inherits from the routes that would get its requests, even from later ones`() throws {
        try rise()
        let expected: [(String, String)] = [
            ("a.test/api", "staff 10.0.0.0/8"), ("a.test#x=1", "staff 10.0.0.0/8"),
            ("a.test/admin#x=1", "admins 10.0.0.0/8"), ("a.test/%61dmin/logs", "admins 10.0.0.0/8"),
            ("a.test/administrator", "staff 10.0.0.0/8"), ("a.test/hooks/git", ""),
            ("a.test/.well-known/acme-challenge", ""), ("b.test/api", ""), ("x.c.test/api", "guests"),
            ("y.c.test", ""), ("y.c.test/api", ""),
        ]
        for (address, _) in expected { try put(address) }
        try put("a.test/admin", users: "admins")
        try put("a.test/hooks", isPublic: true)
        try put("a.test", users: "staff", allow: "10.0.0.0/8")
        try put("*.c.test", users: "guests")
        for (address, text) in expected { try expectEqual(access(address), text, "\(address)") }
        try put("a.test")
        try expectEqual(access("a.test/api"), "")
    }

    @Test func `deleting a route leaves the routes below it closed until it returns or they are made public`() throws {
        try rise()
        try put("a.test", users: "staff")
        for path in ["one", "two"] { try put("a.test/\(path)", app: "api") }
        try fixture.apply(.removeWebRoute(WebRouteChange(address: WebAddress("a.test"), namespace: "default")))
        try put("a.test/one", app: "api", isPublic: false)
        try expectEqual(access("a.test/one"), "staff")
        try put("a.test/one", app: "api", isPublic: true)
        try expectEqual([access("a.test/one"), access("a.test/two")], ["", "staff"])
        try put("a.test")
        try expectEqual(access("a.test/two"), "")
    }

    @Test func `an upgrade leaves open routes open until they are closed, and protects new ones`() throws {
        try put("a.test", users: "staff")
        try put("a.test/api")
        try put("b.test/api")
        try expectEqual(access("a.test/api"), "")
        try rise()
        try put("a.test/api", app: "api")
        try put("a.test/api#x=1")
        try put("b.test", users: "staff")
        try expectEqual(
            [access("a.test/api"), access("a.test/api#x=1"), access("b.test/api")], ["", "staff", "staff"])
        try put("a.test/api", isPublic: false)
        try expectEqual(access("a.test/api"), "staff")
    }
}
