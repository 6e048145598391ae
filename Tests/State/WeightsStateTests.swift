// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct WeightsStateTests {
    private typealias F = StateFixture
    private static let key = ObjectKey(name: "m")
    private static let lost = Reason(.volumeFailed, "the hub is away")

    private static func put(_ volumes: String..., commit: String = "c1", token: String? = nil) -> Change {
        .putWeights(
            PutWeights(
                weights: key,
                source: WeightsSource(model: "a/m", endpoint: "https://hub.example", revision: "main", commit: commit),
                files: [WeightsFile(path: "a", sizeBytes: 5, digest: nil)],
                places: volumes.map { PutWeights.Place(volume: $0, node: "node1") }, sealedToken: token))
    }

    private static func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        return fixture
    }

    private static func record(
        _ fixture: F, _ volume: String, _ phase: WeightsVolumeView.Phase, _ reason: Reason? = nil,
        version: UInt64? = nil
    ) throws -> Applied.Outcome {
        let known = try #require(try fixture.state.read { try $0.weights(key) }).version
        let action = ChangeWeights.Action.record(
            volume: volume, version: version ?? known, phase: phase, reason: reason)
        return try fixture.apply(.changeWeights(ChangeWeights(weights: key, action: action))).outcome
    }

    private static func phases(_ fixture: F) throws -> [WeightsVolumeView.Phase] {
        try fixture.state.read { try $0.weightsVolumes(of: key) }.map(\.phase)
    }

    private static func remove(unfinished: Bool = false) -> Change {
        .changeWeights(ChangeWeights(weights: key, action: .remove(unfinished: unfinished)))
    }

    @Test func `one volume is fetched, the others are copied from it`() throws {
        let fixture = try Self.fixture()
        try expectEqual(fixture.apply(Self.put("v-1", "v-2", "v-10", token: "AA==")).outcome, .done(.created))
        try expectEqual(Self.phases(fixture), [.fetching, .waiting, .waiting])
        try expectEqual(fixture.state.read { try $0.volumes() }.map(\.key.name), ["v-1", "v-10", "v-2"])
        try expectEqual(fixture.state.read { try $0.sealedHubToken(of: Self.key) }, "AA==")
        try expectEqual(Self.record(fixture, "v-2", .ready), .done(.unchanged), "it waits")
        try expectEqual(Self.record(fixture, "v-1", .ready, version: 1), .done(.unchanged), "an earlier wish")
        try expectEqual(Self.record(fixture, "v-1", .ready), .done(.changed))
        try expectEqual(Self.phases(fixture), [.ready, .copying, .copying])
        try expectEqual(fixture.state.read { try $0.sealedHubToken(of: Self.key) }, nil, "nobody asks the hub any more")
        try expectEqual(Self.record(fixture, "v-10", .ready), .done(.changed))
        try expectEqual(Self.phases(fixture), [.ready, .copying, .ready])
    }

    @Test func `an installation starts and ends as a job does`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.put("v-1", "v-2"))
        _ = try Self.record(fixture, "v-1", .failed, Self.lost)
        try fixture.apply(Self.put("v-1", "v-2"))
        _ = try Self.record(fixture, "v-1", .ready)
        _ = try Self.record(fixture, "v-2", .ready)
        try fixture.apply(Self.remove())
        try fixture.apply(Self.put("w"))
        try fixture.apply(Self.remove(unfinished: true))
        guard case .events(let all, _) = try fixture.state.events(after: 0, limit: 1000) else {
            Issue.record("the events are gone")
            return
        }
        let events = all.filter { $0.kind == .job }
        let steps = try fixture.state.read { try $0.jobSteps(of: events) }
        #expect(events.allSatisfy { $0.name == "m.install" })
        expectEqual(events.map { steps[$0] }, [.running, .failed, .running, .completed, nil, .running, .cancelled])
        let first = try #require(events.first)
        try expectEqual(fixture.state.read { try $0.version(of: first) }, events.last?.version, "it has changed since")
        let ends = try fixture.state.read { try $0.jobEnds(after: JobEndPlace(index: 0, sub: 0), limit: 10) }
        expectEqual(ends.map(\.state), [.failed, .completed, .cancelled])
        expectEqual(ends.first?.detail, Self.lost.message)
    }

    @Test func `what failed is asked for once more, and another revision is another model`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.put("v-1", "v-2", token: "AA=="))
        try expectEqual(fixture.apply(Self.put("v-1", "v-2")).outcome, .done(.unchanged), "it is under way")
        try expectEqual(Self.record(fixture, "v-1", .failed), .done(.unchanged), "a failure has a reason")
        try expectEqual(Self.record(fixture, "v-1", .failed, Self.lost), .done(.changed))
        try expectEqual(Self.phases(fixture), [.failed, .failed])
        try expectEqual(fixture.state.read { try $0.weightsVolumes(of: Self.key) }.first?.reason, Self.lost)
        try expectEqual(fixture.refusal(Self.put("v-1", "v-2", commit: "c2"))?.code, .conflict)
        try expectEqual(fixture.apply(Self.put("v-1", "v-2")).outcome, .done(.changed))
        try expectEqual(Self.phases(fixture), [.fetching, .waiting])
        _ = try Self.record(fixture, "v-1", .ready)
        // A check has found damage: what was copied from it comes from the hub, too.
        try expectEqual(Self.record(fixture, "v-1", .failed, Self.lost), .done(.changed))
        try expectEqual(Self.phases(fixture), [.failed, .fetching])
        try expectEqual(fixture.apply(Self.put("v-1", "v-2")).outcome, .done(.changed))
        try expectEqual(Self.phases(fixture), [.waiting, .fetching])
    }

    @Test func `a model goes with its volumes, all or none, and not while an app uses it`() throws {
        let fixture = try Self.fixture()
        try expectEqual(fixture.refusal(Self.remove())?.code, .notFound)
        try fixture.apply(Self.put("v-1", "v-2"))
        try fixture.apply(F.put("app", [F.service("a", volumes: ["v-2"])]))
        try expectEqual(fixture.refusal(Self.remove())?.code, .volumeInUse)
        #expect(try fixture.state.read { try $0.volumes() }.allSatisfy { !$0.deleting })
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "app"))))
        try fixture.apply(.removeApp(AppChange(app: ObjectKey(name: "app"))))
        try expectEqual(fixture.apply(Self.remove(unfinished: true)).outcome, .done(.changed))
        #expect(try fixture.state.read { try $0.weights() }.isEmpty)
        #expect(try fixture.state.read { try $0.volumes() }.allSatisfy(\.deleting))
        try expectEqual(fixture.refusal(Self.put("v-1"))?.code, .conflict, "its name is not free yet")
    }

    @Test func `only what is not all there is cancelled`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.put("v"))
        _ = try Self.record(fixture, "v", .ready)
        try expectEqual(fixture.refusal(Self.remove(unfinished: true))?.code, .conflict)
        try expectEqual(fixture.apply(Self.remove()).outcome, .done(.changed))
    }

    @Test func `a volume that is deleted by itself leaves the model, and the last one takes it along`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.put("v-1", "v-2"))
        for (volume, phases) in [("v-1", [WeightsVolumeView.Phase.fetching]), ("v-2", [])] {
            let change = VolumeChange(volume: ObjectKey(name: volume))
            try fixture.apply(.deleteVolume(change))
            try fixture.apply(.removeVolume(change))
            try expectEqual(Self.phases(fixture), phases)
        }
        #expect(try fixture.state.read { try $0.weights() }.isEmpty)
    }

    @Test func `a volume of somebody else is not taken`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(.putVolume(PutVolume(volume: ObjectKey(name: "v"), node: nil)))
        try expectEqual(fixture.refusal(Self.put("v"))?.code, .conflict)
        #expect(try fixture.state.read { try $0.weights() }.isEmpty)
    }

    @Test func `its volumes count for the quota of the namespace`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: NamespaceQuota(volumes: 1))))
        #expect(try fixture.refusal(Self.put("v-1", "v-2")) != nil)
        #expect(try fixture.state.read { try $0.volumes().isEmpty && $0.weights().isEmpty })
        try expectEqual(fixture.apply(Self.put("v-1")).outcome, .done(.created))
    }

    @Test func `tokens of hubs are for admins`() async throws {
        let fixture = try Self.fixture()
        let problem = await #expect(throws: Problem.self) {
            try await fixture.state.query("SELECT * FROM hub_tokens", withSecrets: false)
        }
        expectEqual(problem?.code, .forbidden)
        _ = try await fixture.state.query("SELECT * FROM weights", withSecrets: false)
    }
}
