// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// How much a namespace may have, judged where changes are applied.
@Suite struct QuotaStateTests {
    typealias F = StateFixture

    private static func quota(_ limits: NamespaceQuota) -> Change {
        .putQuota(PutQuota(namespace: "default", limits: limits))
    }

    private static func scale(_ app: String, _ replicas: Int) -> Change {
        .scaleService(ScaleService(app: ObjectKey(name: app), service: app, replicas: replicas))
    }

    private static func service(_ name: String, replicas: Int = 1, memory: Int64? = nil) -> ServiceSpec {
        var service = F.service(name, replicas: replicas)
        service.resources.reservedMemoryBytes = memory
        return service
    }

    private func fixture(_ limits: NamespaceQuota) throws -> F {
        let fixture = try F()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.quota(limits)).outcome, .done(.created))
        return fixture
    }

    private func use(_ fixture: F) throws -> NamespaceUse { try fixture.state.read { try $0.use(of: "default") } }

    @Test func `a quota is set, replaced and removed`() throws {
        let fixture = try F()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.quota(NamespaceQuota(tasks: 1))).outcome, .done(.created))
        try expectEqual(fixture.apply(Self.quota(NamespaceQuota(tasks: 1))).outcome, .done(.unchanged))
        try expectEqual(fixture.apply(Self.quota(NamespaceQuota(apps: 2))).outcome, .done(.changed))
        try expectEqual(fixture.state.read { try $0.quotas() }.map(\.limits), [NamespaceQuota(apps: 2)])
        let removal = Change.removeQuota(QuotaChange(namespace: "default"))
        try expectEqual(fixture.apply(removal).outcome, .done(.changed))
        try expectEqual(fixture.refusal(removal)?.code, .notFound)
    }

    @Test func `of two deploys that fit each by itself the second is refused, and leaves nothing`() async throws {
        let fixture = try fixture(NamespaceQuota(tasks: 3))
        try expectEqual(fixture.refusal(F.put("a", [Self.service("a", replicas: 2)])), nil)
        let before = try await fixture.state.query("SELECT * FROM services").rows.count
        let problem = try #require(try fixture.refusal(F.put("b", [Self.service("b", replicas: 2)])))
        #expect(problem.detail.contains("is 3 tasks: it uses 2, and this change needs 2 more"), "\(problem)")
        #expect(try fixture.services("b").isEmpty)
        try await expectEqual(fixture.state.query("SELECT * FROM services").rows.count, before)
        // Also in one transaction.
        let last = UInt64(fixture.log.count)
        let inputs = ["b", "c"].enumerated().map { number, name in
            StateMachine.Input(
                index: last + 1 + UInt64(number), term: 1,
                command: Command(at: fixture.now, change: F.put(name, [Self.service(name)])))
        }
        let outcomes = try fixture.state.apply(inputs).results.map(\.outcome)
        let isRefused = outcomes.map { if case .refused = $0 { true } else { false } }
        expectEqual(isRefused, [false, true], "\(outcomes)")
    }

    @Test func `scaling up ends at the quota, and scaling down and a new image never do`() throws {
        let fixture = try fixture(NamespaceQuota(tasks: 3))
        try fixture.apply(F.put("a", [Self.service("a", replicas: 2)]))
        #expect(try fixture.refusal(Self.scale("a", 4)) != nil)
        try expectEqual(fixture.services("a").first?.replicas, 2)
        try expectEqual(fixture.refusal(Self.scale("a", 3)), nil)
        try expectEqual(fixture.apply(Self.quota(NamespaceQuota(tasks: 1))).outcome, .done(.changed))
        try expectEqual(fixture.services("a").first?.replicas, 3, "what is there goes on")
        var newer = Self.service("a", replicas: 3)
        newer.image = "web:2"
        try expectEqual(fixture.refusal(F.put("a", [newer])), nil)
        try expectEqual(fixture.refusal(Self.scale("a", 2)), nil)
        #expect(try fixture.refusal(Self.scale("a", 3)) != nil)
    }

    @Test func `an app that is stopped keeps its place, and starts`() throws {
        let fixture = try fixture(NamespaceQuota(tasks: 2))
        let change = AppChange(app: ObjectKey(name: "a"))
        try fixture.apply(F.put("a", [Self.service("a", replicas: 2)]))
        try fixture.apply(.stopApp(change))
        #expect(try fixture.refusal(F.put("b", [Self.service("b")])) != nil)
        try expectEqual(fixture.refusal(.startApp(change)), nil)
        try fixture.apply(.deleteApp(change))
        try expectEqual(fixture.refusal(F.put("b", [Self.service("b", replicas: 2)])), nil)
    }

    @Test func `going back by hand is judged, and going back after a failure is not`() throws {
        let fixture = try fixture(NamespaceQuota(memoryBytes: 4 << 30))
        try fixture.apply(F.put("a", [Self.service("a", replicas: 2, memory: 2 << 30)]))
        try fixture.endRollout("a", .succeeded)
        try fixture.apply(F.put("a", [Self.service("a", replicas: 2, memory: 1 << 30)]))
        try fixture.apply(Self.quota(NamespaceQuota(memoryBytes: 2 << 30)))
        try fixture.fail("a")
        try expectEqual(use(fixture).memoryBytes, 4 << 30, "the release before runs again")
        try fixture.endRollout("a", .rolledBack)
        try fixture.apply(F.put("a", [Self.service("a", replicas: 2, memory: 1 << 30)]))
        try fixture.endRollout("a", .succeeded)
        let back = Change.rollBackApp(RollBackApp(app: ObjectKey(name: "a"), release: 1))
        try expectEqual(fixture.refusal(back)?.detail.contains("it uses 2 GiB, and this change needs 2 GiB more"), true)
    }

    @Test func `memory counts as it is reserved, else by its limit, and somebody has to say it`() throws {
        let fixture = try fixture(NamespaceQuota(memoryBytes: 1 << 30))
        try expectEqual(fixture.refusal(F.put("a", [Self.service("a")]))?.hint?.contains("--reserve-memory"), true)
        var limited = Self.service("a")
        limited.resources.memoryBytes = 600 << 20
        try expectEqual(fixture.refusal(F.put("a", [limited])), nil)
        try expectEqual(use(fixture).memoryBytes, 600 << 20)
        limited.resources.reservedMemoryBytes = 100 << 20
        try expectEqual(fixture.refusal(F.put("a", [limited])), nil)
        try expectEqual(use(fixture).memoryBytes, 100 << 20)
    }

    @Test func `volumes count once, also those that replicas get when they come`() throws {
        let fixture = try fixture(NamespaceQuota(volumes: 3))
        try expectEqual(fixture.refusal(F.put("a", [F.service("a", replicas: 2, volumes: ["data-{replica}"])])), nil)
        try expectEqual(use(fixture).volumes, ["data-1", "data-2"])
        #expect(try fixture.refusal(Self.scale("a", 4)) != nil)
        let volume = Change.putVolume(PutVolume(volume: ObjectKey(name: "more"), node: nil))
        try expectEqual(fixture.refusal(volume), nil)
        #expect(try fixture.refusal(.putVolume(PutVolume(volume: ObjectKey(name: "most"), node: nil))) != nil)
        try expectEqual(fixture.refusal(volume), nil, "it is there")
    }

    @Test func `volumes of models count as others do`() throws {
        let fixture = try fixture(NamespaceQuota(volumes: 1))
        func put(_ volumes: [String]) -> Change {
            .putWeights(
                PutWeights(
                    weights: ObjectKey(name: "m"),
                    source: WeightsSource(
                        model: "a/m", endpoint: "https://hub.example.com", revision: "main", commit: "c"),
                    files: [], places: volumes.map { PutWeights.Place(volume: $0, node: fixture.node) },
                    sealedToken: nil))
        }
        try expectEqual(fixture.refusal(put(["m-1", "m-2"]))?.detail.contains("is 1 volume"), true)
        try expectEqual(fixture.refusal(put(["m"])), nil)
    }

    @Test func `a global service counts for every node`() throws {
        let fixture = try fixture(NamespaceQuota(tasks: 1))
        var everywhere = Self.service("agent")
        everywhere.mode = .global
        try fixture.apply(.putNode(F.node("node2", subnet: "10.210.1.0/24")))
        #expect(try fixture.refusal(F.put("agent", [everywhere])) != nil)
    }

    @Test func `a job waits for room, keeps it while it runs, and one that never has any is refused`() throws {
        let fixture = try fixture(NamespaceQuota(apps: 1, tasks: 2))
        func put(_ copies: Int, parallel: Int? = nil) -> Change {
            var service = Self.service("work", replicas: copies)
            service.restart = .no
            return .putJob(
                PutJob(namespace: "default", name: "j", spec: JobSpec(service: service, parallel: parallel)))
        }
        try expectEqual(fixture.refusal(put(3))?.detail.contains("is 2 tasks"), true)
        let version = try fixture.apply(put(3, parallel: 2)).version
        let job = ObjectKey(name: "j-\(version)")
        try fixture.apply(F.put("a", [Self.service("a")]))
        #expect(try fixture.refusal(.startJob(JobChange(job: job))) != nil)
        try expectEqual(fixture.state.read { try $0.job(job) }?.state, .queued)
        try fixture.apply(Self.scale("a", 0))
        try expectEqual(fixture.refusal(.startJob(JobChange(job: job))), nil)
        #expect(try use(fixture).tasks == 2 && use(fixture).apps == 1)
        #expect(try fixture.refusal(Self.scale("a", 1)) != nil)
        try fixture.apply(.endJob(EndJob(job: job, state: .completed, exitCode: 0)))
        try expectEqual(fixture.refusal(Self.scale("a", 1)), nil)
    }

    @Test func `other namespaces have their own`() throws {
        let fixture = try fixture(NamespaceQuota(apps: 0))
        let spec = AppSpec(key: ObjectKey(namespace: "team", name: "a"), services: [Self.service("a")])
        try expectEqual(fixture.refusal(.putApp(PutApp(spec: spec))), nil)
        #expect(try fixture.refusal(F.put("a", [Self.service("a")])) != nil)
    }
}
