// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

@Suite struct SecretTests {
    typealias F = StateFixture
    private static let key = ObjectKey(name: "db")

    private static func put(_ data: String) -> Change { .putSecret(PutSecret(secret: key, sealedData: data)) }
    private static let delete = Change.deleteSecret(SecretChange(secret: key))

    private static func service(_ files: [FileSpec], _ configs: [FileSpec]? = nil) -> ServiceSpec {
        var service = F.service("web", replicas: 2)
        service.secrets = files.isEmpty ? nil : files
        service.configs = configs
        return service
    }

    private static let file = FileSpec(name: "db", target: "/run/secrets/db")

    private func secret(_ fixture: F) throws -> SecretView? {
        try fixture.state.read { try $0.secrets(namespace: nil) }.first
    }
    private func given(_ fixture: F, _ app: String = "web", _ kind: FileKind = .secret) throws -> [UInt64?] {
        try fixture.services(app).flatMap { $0.spec[kind].map(\.version) }
    }

    @Test func `every write is a version, and nothing of it is an event`() throws {
        let fixture = try F()
        try fixture.rise()
        let first = try fixture.apply(Self.put("sealed 1"))
        expectEqual(first.outcome, .done(.created))
        let second = try fixture.apply(Self.put("sealed 2"))
        expectEqual(second.outcome, .done(.changed))
        let view = try #require(try secret(fixture))
        expectEqual(view.version, second.index)
        expectEqual(view.versions.map(\.version), [second.index, first.index])
        try expectEqual(fixture.state.read { try $0.secret(Self.key, version: first.index) }?.sealedData, "sealed 1")
        guard case .events(let events, _) = try fixture.state.events(after: first.index - 1, limit: 100) else {
            Issue.record("the events were compacted")
            return
        }
        #expect(events.isEmpty)
        for _ in 0..<20 { try fixture.apply(Self.put("more")) }
        try expectEqual(secret(fixture)?.versions.count, 10, "old ones go")
        try expectEqual(fixture.apply(Self.delete).outcome, .done(.changed))
        try expectEqual(secret(fixture), nil)
        try expectEqual(fixture.refusal(Self.delete)?.code, .notFound)
    }

    @Test func `a deploy names the secret that is missing, and changes nothing`() throws {
        let fixture = try F()
        try fixture.rise()
        let problem = try fixture.refusal(F.put("web", [Self.service([Self.file])]))
        expectEqual(problem?.code, .notFound)
        expectEqual(problem?.detail, "no secret `db`")
        expectEqual(problem?.actions?.map(\.command), ["hivemind secret set db"])
        #expect(try fixture.services("web").isEmpty)
        let config = try fixture.refusal(F.put("web", [Self.service([], [FileSpec(name: "c", target: "/c")])]))
        expectEqual(config?.detail, "no config `c`")
    }

    @Test func `an app keeps its version until there is a newer one, which is a release of its own`() throws {
        let fixture = try F()
        try fixture.rise()
        let first = try fixture.apply(Self.put("1")).index
        let deploy = F.put("web", [Self.service([Self.file])])
        try fixture.apply(deploy)
        try fixture.endRollout("web", .succeeded)
        try expectEqual(given(fixture), [first])
        try expectEqual(fixture.apply(deploy).outcome, .done(.unchanged))

        let second = try fixture.apply(Self.put("2")).index
        try expectEqual(given(fixture), [second])
        try expectEqual(fixture.services("web").map(\.generation), [2])
        let rollout = try #require(try fixture.rollout("web"))
        expectEqual(rollout.state, .running)
        expectEqual(rollout.id, "deploy-\(second)-web")
        expectEqual(rollout.release, 2)
        try expectEqual(secret(fixture)?.versions.map(\.usedBy), [["web"], ["web"]], "the old one may be needed again")

        // They do not get well with it.
        try fixture.fail("web")
        try fixture.endRollout("web", .rolledBack)
        try expectEqual(given(fixture), [first])
        try expectEqual(secret(fixture)?.versions.map(\.usedBy), [[], ["web"]])
        // An update sends back what is there; a deploy takes the newest.
        var kept = Self.file
        kept.version = first
        try expectEqual(fixture.refusal(F.put("web", [Self.service([kept])])), nil)
        try expectEqual(given(fixture), [first])
        try fixture.apply(deploy)
        try expectEqual(given(fixture), [second])
    }

    @Test func `going back keeps secrets as they are now, unless nothing else differs`() throws {
        let fixture = try F()
        try fixture.rise()
        let first = try fixture.apply(Self.put("1")).index
        var next = Self.service([Self.file])
        next.environment = ["A": "1"]
        for service in [Self.service([Self.file]), next] {
            try fixture.apply(F.put("web", [service]))
            try fixture.endRollout("web", .succeeded)
        }
        let second = try fixture.apply(Self.put("2")).index
        try fixture.endRollout("web", .succeeded)
        for version in [second, first] {
            try fixture.apply(.rollBackApp(RollBackApp(app: ObjectKey(name: "web"), release: 1)))
            try fixture.endRollout("web", .succeeded)
            try expectEqual(given(fixture), [version])
            try expectEqual(fixture.services("web").map(\.spec.environment), [[:]])
        }
    }

    @Test func `one that is used stays, and says by whom; its versions, too`() throws {
        let fixture = try F()
        try fixture.rise()
        let first = try fixture.apply(Self.put("1")).index
        for app in ["web", "api"] {
            try fixture.apply(F.put(app, [Self.service([Self.file])]))
            try fixture.assign(app, "web", id: "\(app)1", offset: app == "web" ? 2 : 3)
            try fixture.endRollout(app, .succeeded)
        }
        let problem = try fixture.refusal(Self.delete)
        expectEqual(problem?.code, .conflict)
        expectEqual(problem?.detail, "secret `db` is used by app `api`, `web`")
        // Both at once, by one command.
        for _ in 0..<20 { try fixture.apply(Self.put("more")) }
        #expect(try fixture.rollout("web")?.state == .running && fixture.rollout("api")?.state == .running)
        #expect(try fixture.state.read { try $0.secret(Self.key, version: first) } != nil, "a task has it")
        for app in ["web", "api"] {
            try fixture.apply(F.put(app, [Self.service([])]))
            try fixture.record("\(app)1", TaskStatus(state: .stopped))
            #expect(try fixture.refusal(Self.delete) != nil, "it may go back to it")
            try fixture.endRollout(app, .succeeded)
        }
        try expectEqual(fixture.refusal(Self.delete), nil)
    }

    @Test func `a config that is a file is kept as it was deployed, and a new one is given to its apps`() throws {
        let fixture = try F()
        try fixture.rise()
        func put(_ data: String) throws -> UInt64 {
            try fixture.apply(.putConfig(PutConfig(config: Self.key, data: data, condition: .none))).index
        }
        func text(_ version: UInt64) throws -> String? {
            try fixture.state.read { try $0.config(Self.key, version: version) }
        }
        let unused = try put("0")
        let first = try put("1")
        try fixture.apply(F.put("web", [Self.service([], [FileSpec(name: "db", target: "/etc/db")])]))
        try fixture.endRollout("web", .succeeded)
        #expect(try given(fixture, "web", .config) == [first] && text(first) == "1" && text(unused) == nil)
        let second = try put("2")
        #expect(try given(fixture, "web", .config) == [second] && text(first) == "1" && text(second) == "2")
        let delete = Change.deleteConfig(DeleteConfig(config: Self.key, condition: .none))
        try expectEqual(fixture.refusal(delete)?.detail, "config `db` is used by app `web`")
        try fixture.apply(F.put("web", [Self.service([])]))
        try fixture.endRollout("web", .succeeded)
        _ = try put("3")
        try expectEqual(text(second), nil, "nobody has it as a file")
        try expectEqual(fixture.refusal(delete), nil)
    }

    @Test func `what is sealed is for admins, and goes with the key`() async throws {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(Self.put("1"))
        await #expect(throws: Problem.self) {
            try await fixture.state.query("SELECT name FROM secret_versions", withSecrets: false)
        }
        try fixture.state.restore(
            clusterID: "new", membership: Membership(voters: [7]), at: LogPosition(index: 1_000, term: 9),
            authority: CertificateTests.authority("b"))
        try expectEqual(secret(fixture), nil)
    }
}
