// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import DatabasePlan
@testable import FeatureAPI

@Suite struct DatabaseUpgradeTests {
    /// A synchronous database of version 15 whose replica 1 is the primary.
    private struct Scene {
        static let old = image("postgres:15"), new = image("postgres:18")
        static let start = Timestamp(milliseconds: 1_000_000)

        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        var keeper = DatabaseKeeper(name: "keeper")
        var replicas = DatabaseTests.replicas(on: ["a", "b", "c"])
        var view = DatabaseView(ServiceSpec(name: "db", image: "postgres:15"), of: ObjectKey(name: "db"))
        var now: Int64 = 0

        static func image(_ name: String) -> DatabaseImage {
            DatabaseImage(of: ServiceSpec(name: "db", image: name, imageDigest: "sha256:\(name)"))
        }

        init() {
            (state.holder, state.standby, state.timeline, state.systemId, state.version) = (1, 2, 1, "15", 15)
            view.status = .healthy
            view.members = (1...3).map { number in
                var member = DatabaseView.Member(name: "db.\(number)", replica: number, volume: "")
                member.version = 15
                return member
            }
            run(Self.old, wanted: Self.old)
        }

        var phase: DatabaseUpgrade.Phase? { state.upgrade?.progress.phase }
        var released: Int { keeper.plan(state, replicas).roles(after: ServiceRoles()).released.count }

        mutating func run(_ image: DatabaseImage, wanted: DatabaseImage) {
            for index in replicas.indices {
                (replicas[index].image, replicas[index].wantedImage) = (image.digest, wanted.digest)
                replicas[index].isOutdated = image != wanted
            }
        }

        @discardableResult
        mutating func hear(
            _ replica: Int, _ word: String, _ kind: ReplicaHeartbeat.Action.Kind? = nil, error: String? = nil
        ) -> Bool {
            var beat = ReplicaHeartbeat(report: .init(epoch: state.epoch, state: word, responsive: true))
            beat.action = kind.map { .init(kind: $0, revision: state.revision) }
            beat.action?.job = state.upgrade?.progress.id
            beat.action?.systemId = "18"
            beat.action?.version = 18
            beat.action?.error = error
            now += 1_000
            return keeper.step(&state, replicas, hearing: (replica, beat), now: now).accepted
        }

        mutating func ask(_ request: DatabaseUpgradeRequest, running image: DatabaseImage = Scene.old) throws {
            try state.request(request, view, running: image, now: Self.start)
        }

        func step(with image: DatabaseImage?, job: JobState? = .running, after milliseconds: Int64 = 0) -> UpgradeStep?
        {
            var facts = UpgradeStep.Facts(image: image)
            (facts.job, facts.isJobStarted) = (job, job == .running)
            return UpgradeStep.next(state, facts, now: Self.start + milliseconds)
        }

        mutating func advance(to last: DatabaseUpgrade.Phase) throws {
            try ask(DatabaseUpgradeRequest(image: Self.new.name))
            expectEqual(step(with: Self.old, job: nil), .startJob)
            state.upgrade?.job = "job"
            state.upgrade?.target = Self.new
            guard last != .checking else { return }
            hear(1, "primary", .checked)
            hear(1, "stopping", .release)
            guard last != .copying else { return }
            hear(1, "upgrading", .copied)
            guard last != .switching else { return }
            state.enterUpgradeEpoch(earlier: [Self.image("postgres:15.1")], now: Self.start)
            state.upgrade?.job = nil
            guard last != .starting else { return }
            run(Self.new, wanted: Self.new)
            hear(2, "waiting for a primary")
            hear(1, "starting", .acquire)
        }
    }

    @Test(arguments: [DatabaseUpgrade.Phase.copying, .switching])
    func `no replica gets the lease or stops while the copy is made`(phase: DatabaseUpgrade.Phase) throws {
        var scene = Scene()
        try scene.advance(to: phase)
        scene.run(Scene.old, wanted: Scene.new)
        for _ in 0..<20 {
            let accepted = (1...3).filter { scene.hear($0, "not streaming", .acquire) }
            #expect(accepted.isEmpty)
            expectEqual(scene.released, 0)
        }
        expectEqual(scene.phase, phase)
    }

    @Test func `after a failed copy the old data is served again`() throws {
        var scene = Scene()
        try scene.advance(to: .copying)
        scene.hear(1, "upgrading", .copied, error: "no space")
        scene.hear(1, "starting", .acquire)
        expectEqual(scene.phase, .failed)
        expectEqual(scene.state.holder, 1)
        expectEqual(scene.state.epoch, 0)
        expectEqual(scene.state.systemId, "15")
        expectEqual(scene.state.oldData, nil)
        expectEqual(scene.step(with: Scene.old), .removeJob("job"))
    }

    @Test func `the standby takes over if the primary is lost during the copy`() throws {
        var scene = Scene()
        try scene.advance(to: .copying)
        for _ in 0..<70 { scene.hear(2, "not streaming", .acquire) }
        expectEqual(scene.phase, .failed)
        expectEqual(scene.state.holder, 2)
    }

    @Test func `a failover during the checks ends the upgrade`() throws {
        var scene = Scene()
        try scene.advance(to: .checking)
        scene.state.holder = 2
        scene.hear(1, "streaming", .checked)
        expectEqual(scene.phase, .failed)
    }

    @Test func `a job that ends or never starts fails the upgrade, and a long copy does not`() throws {
        var scene = Scene()
        try scene.advance(to: .copying)
        expectEqual(scene.step(with: Scene.old, after: 86_400_000), nil)
        expectEqual(scene.step(with: Scene.old, job: .queued), nil)
        for step in [
            scene.step(with: Scene.old, job: .failed), scene.step(with: Scene.old, job: nil),
            scene.step(with: Scene.old, job: .queued, after: 3_600_000), scene.step(with: nil),
        ] {
            if case .fail? = step { continue }
            Issue.record("\(String(describing: step))")
        }
    }

    @Test func `the data changes only after the deploy, and is served only once a standby runs the image`() throws {
        var scene = Scene()
        try scene.advance(to: .switching)
        expectEqual(scene.step(with: Scene.old), .deploy(Scene.new))
        expectEqual(scene.step(with: Scene.new), .enterEpoch)
        scene.state.enterUpgradeEpoch(earlier: [], now: Scene.start)
        scene.run(Scene.old, wanted: Scene.new)
        expectEqual(scene.released, 3)
        expectEqual(scene.state.systemId, "18")
        scene.run(Scene.new, wanted: Scene.new)
        scene.hear(1, "starting", .acquire)
        expectEqual(scene.state.holder, nil)
        scene.hear(3, "waiting for a primary")
        scene.hear(1, "starting", .acquire)
        #expect(scene.state.holder == 1 && scene.phase == .finished && scene.state.nextID > scene.state.epoch)
    }

    @Test func `a rollback before the first write returns to the old data`() throws {
        var scene = Scene()
        try scene.advance(to: .starting)
        let upgraded = scene.state.epoch
        guard case .goBack(let reason)? = scene.step(with: Scene.old) else {
            Issue.record("the upgrade does not go back")
            return
        }
        scene.state.goBack(reason)
        expectEqual(scene.step(with: Scene.old), .enterEpoch)
        scene.state.enterUpgradeEpoch(earlier: [], now: Scene.start)
        scene.run(Scene.old, wanted: Scene.old)
        scene.hear(1, "starting", .acquire)
        #expect(scene.phase == .failed && scene.state.holder == 1 && scene.state.epoch > upgraded)
        expectEqual(scene.state.systemId, "15")
        expectEqual(scene.state.version, 15)
        expectEqual(scene.step(with: Scene.old), nil)
    }

    @Test func `a rollback after the first write keeps the replicas, and the image is deployed again`() throws {
        var scene = Scene()
        try scene.advance(to: .finished)
        scene.run(Scene.new, wanted: Scene.old)
        for _ in 0..<15 { scene.hear(1, "primary") }
        expectEqual(scene.released, 0)
        expectEqual(scene.state.switchoverTo, nil)
        expectEqual(scene.step(with: Scene.old), .deploy(Scene.new))
        scene.state.upgrade?.redeployedAt = Scene.start
        expectEqual(scene.step(with: Scene.old, after: 60_000), nil)
    }

    @Test func `deploys of images that cannot run the data are rejected`() throws {
        var scene = Scene()
        func rejects(_ image: DatabaseImage, over present: DatabaseImage) -> Bool {
            (try? scene.state.check(image, replacing: present, of: ObjectKey(name: "db"))) == nil
        }
        #expect(rejects(Scene.new, over: Scene.old) && !rejects(Scene.image("team/postgres:2"), over: Scene.old))
        try scene.advance(to: .finished)
        var renamed = Scene.old
        renamed.name = "team/postgres:2"
        for image in [Scene.old, Scene.image("postgres:15.1"), DatabaseImage(name: "postgres:15"), renamed] {
            #expect(rejects(image, over: Scene.new), "\(image)")
        }
        #expect(!rejects(Scene.new, over: Scene.new) && !rejects(Scene.image("postgres:18.2"), over: Scene.new))
        scene.state.lost = .detected
        #expect(!rejects(Scene.old, over: Scene.new), "its backups may need the old image")
    }

    @Test func `an undo needs a replica with every commit, and ends with the deletion of the old data`() throws {
        var scene = Scene()
        try scene.advance(to: .finished)
        let undo = DatabaseUpgradeRequest(undo: true), kept = [scene.state.epoch]
        scene.view.members[2].oldData = kept
        #expect(throws: Problem.self) { try scene.ask(undo, running: Scene.new) }
        scene.view.members[1].oldData = kept
        var deleted = scene
        try scene.ask(undo, running: Scene.new)
        expectEqual(scene.state.upgrade?.replica, 2)
        expectEqual(scene.step(with: Scene.new), .deploy(Scene.old))
        scene.state.enterUpgradeEpoch(earlier: [], now: Scene.start)
        #expect(throws: Problem.self, "the undo still needs it") {
            try scene.ask(DatabaseUpgradeRequest(deleteOld: true))
        }
        try deleted.ask(DatabaseUpgradeRequest(deleteOld: true), running: Scene.new)
        expectEqual(deleted.state.deletedOldData, kept[0])
        #expect(throws: Problem.self) { try deleted.ask(undo, running: Scene.new) }
    }

    @Test func `after an undo the lease goes to the replica with the old data, whichever was the primary`() throws {
        var scene = Scene()
        try scene.advance(to: .finished)
        (scene.state.holder, scene.state.lastPrimary) = (3, 3)
        scene.view.members[0].oldData = [scene.state.epoch]
        try scene.ask(DatabaseUpgradeRequest(undo: true), running: Scene.new)
        scene.state.enterUpgradeEpoch(earlier: [], now: Scene.start)
        scene.run(Scene.old, wanted: Scene.old)
        for _ in 0..<12 { scene.hear(3, "not streaming", .acquire) }
        expectEqual(scene.state.holder, nil)
        expectEqual(scene.phase, .starting)
        scene.hear(1, "starting", .acquire)
        expectEqual(scene.state.holder, 1)
        expectEqual(scene.phase, .finished)
    }

    @Test func `a repeated request joins the running upgrade, and other work waits for it`() throws {
        var scene = Scene()
        try scene.advance(to: .copying)
        let before = scene.state
        try scene.ask(DatabaseUpgradeRequest(image: Scene.new.name))
        expectEqual(scene.state, before)
        #expect(throws: Problem.self) { try scene.ask(DatabaseUpgradeRequest(image: "postgres:17")) }
        #expect(throws: Problem.self) { try before.check(Scene.old, replacing: Scene.old, of: ObjectKey(name: "db")) }
        try scene.ask(DatabaseUpgradeRequest(undo: true))
        expectEqual(scene.phase, .failed)
    }
}
