// SPDX-License-Identifier: Apache-2.0
import Model
import Orchestrator
import Store
import Testing

/// Paths of nodes that are not there when a task wants them.
@Suite struct MissingMountTests {
    private let key = ObjectKey(name: "web")

    /// After a first release whose only task found no path to mount.
    private func failed(restart: RestartPolicy = .always) throws -> Ground {
        var ground = try Ground(nodes: 1)
        let service = ServiceSpec(
            name: "web", image: "x", imageDigest: "sha256:x",
            mounts: [MountSpec(source: .bind("/mnt/disk"), target: "/data")], restart: restart)
        try ground.deploy(key, [service])
        _ = try ground.settle(key, steps: 1)
        try miss(&ground)
        let id = try #require(try ground.state.read { try $0.rollout(app: key) }?.id)
        try ground.apply(
            .endRollout(EndRollout(id: id, outcome: .failed(Reason(.mountSourceMissing, "gone"), task: nil))))
        return ground
    }

    private func wanted(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    private func miss(_ ground: inout Ground) throws {
        let reports = try wanted(ground).map {
            TaskReport(task: $0.id, status: TaskStatus(state: .failed, reason: Reason(.mountSourceMissing, "gone")))
        }
        try ground.apply(.recordTasks(RecordTasks(reports: reports)))
    }

    private func next(_ ground: Ground, after milliseconds: Int64) throws -> Rollout.Step {
        Rollout.next(
            try #require(try ground.state.read { try AppPicture($0, key) }), now: ground.now + milliseconds)
    }

    @Test func `a task whose mount was missing is tried again, and runs once it is there`() throws {
        var ground = try failed()
        let first = try #require(try wanted(ground).first)
        let early = try next(ground, after: 1000)
        #expect(early.isEmpty && early.wakeAt != nil)
        ground.now = ground.now + 40_000
        _ = try ground.settle(key)
        let second = try #require(try wanted(ground).first)
        #expect(second.id != first.id && second.status.ready)
        #expect(try next(ground, after: 3_600_000).isEmpty, "nothing is left to try")
    }

    @Test func `what runs once is not begun hours later`() throws {
        let ground = try failed(restart: .no)
        #expect(try next(ground, after: 3_600_000).isEmpty)
    }
}
