// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// The Compose project that is kept with a release.
@Suite struct ReleaseProjectTests {
    typealias F = StateFixture
    private static let shop = ObjectKey(name: "shop")
    private let fixture: F

    init() throws {
        fixture = try F()
        try fixture.rise()
    }

    private func deploy(_ image: String, project: String?, succeeds: Bool = true) throws {
        var deploy = PutApp(spec: AppSpec(key: Self.shop, services: [F.service("web", image: image)]))
        deploy.project = project.map { SealedProject(sealed: $0) }
        try expectEqual(fixture.refusal(.putApp(deploy)), nil)
        if succeeds { try fixture.endRollout("shop", .succeeded) }
    }

    private func kept(_ app: ObjectKey = Self.shop) throws -> String? {
        try fixture.state.read { try $0.project(of: app)?.sealed }
    }

    private func drift() throws -> [String]? {
        try fixture.state.read { view in
            try view.project(of: Self.shop).map { try view.drift(of: Self.shop, from: $0.value) }
        }
    }

    private func count() throws -> Int { try fixture.state.read { try $0.span(ReleaseProject.records).count } }

    @Test func `a deploy that changes no service replaces the project`() throws {
        try deploy("web:1", project: "one")
        try deploy("web:1", project: "with a comment", succeeds: false)
        try expectEqual(kept(), "with a comment")
        try expectEqual(drift(), [])
        try expectEqual(count(), 1)
    }

    @Test func `the project follows a rollback and a failed deploy`() throws {
        try deploy("web:1", project: "one")
        try deploy("web:2", project: "two")
        try expectEqual(fixture.refusal(.rollBackApp(RollBackApp(app: Self.shop, release: 1))), nil)
        try fixture.endRollout("shop", .succeeded)
        try expectEqual(kept(), "one")
        try deploy("web:3", project: "three", succeeds: false)
        try expectEqual(kept(), "three")
        try fixture.fail("shop")
        try expectEqual(kept(), "one")
        try expectEqual(drift(), [])
    }

    @Test func `it outlives its release, and other deploys are drift`() throws {
        try deploy("web:0", project: "one")
        for number in 1...12 { try deploy("web:\(number)", project: nil) }
        try expectEqual(kept(), "one")
        try expectEqual(drift(), ["service `web` was changed"])
        for number in 13...30 { try deploy("web:\(number)", project: "\(number)") }
        try expectEqual(count(), 10)
    }

    @Test func `it is renamed and deleted with its app`() throws {
        let store = ObjectKey(name: "store")
        try deploy("web:1", project: "one")
        try expectEqual(fixture.refusal(.renameApp(RenameApp(app: Self.shop, name: "store"))), nil)
        try expectEqual([kept(), kept(store)], [nil, "one"])
        try fixture.apply([.deleteApp(AppChange(app: store)), .removeApp(AppChange(app: store))])
        try expectEqual(count(), 0)
    }
}
