// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Testing

@testable import Backend
@testable import Store

@Suite struct WhyCausesTests {
    private let exit = TaskIncident(at: .epoch, exitCode: 1, reason: Reason(.exited, "exited with code 1"))

    private func task(_ replica: Int, generation: Int = 1, state: TaskState = .running) -> TaskRow {
        TaskRow(
            id: TaskID("t\(replica)"), app: ObjectKey(name: "shop"), service: "api", generation: generation, release: 1,
            node: "n1", goal: .run, address: IPv4Address(value: 0x0AD2_0005), image: "api",
            status: TaskStatus(state: state, restarts: 4), createdAt: .epoch, endedAt: nil, sequence: 1, version: 1,
            replica: replica, spec: ServiceSpec(name: "api", image: "api"))
    }

    /// Three replicas with the same crash: one is up for a moment, and two wait for different delays.
    private var crashing: WhyCauses {
        var faults = WhyCauses()
        faults.add(task(1), current: nil, incidents: [exit], isLooping: false)
        for replica in [2, 3] {
            let current = Reason(.exited, "exited with code 1; restart 4 in \(replica) s")
            faults.add(task(replica), current: current, incidents: [exit], isLooping: replica == 3)
        }
        return faults
    }

    private func failure(of task: TaskID) -> RolloutView {
        RolloutView(
            id: "op1", state: .failed, release: 2, updated: 0, total: 3, reason: Reason(.crashLoop, "keeps exiting"),
            failedTask: task, startedAt: .epoch, endedAt: .epoch)
    }

    @Test func `one crash of three replicas is one cause`() throws {
        let causes = crashing.causes()
        let cause = try #require(causes.first)
        #expect(causes.count == 1 && cause.replicas == 3 && cause.taskName == "shop/api.3" && cause.at == nil)
        #expect(cause.reason.message == "crash loop after 4 restarts: exited with code 1; restart 4 in 3 s")
        #expect(cause.reason.hint?.hasSuffix("hivemind logs shop/api --previous") == true)
    }

    @Test func `a failed release shares the cause of its own replicas only`() {
        let own = crashing.causes(rollout: failure(of: "t2"), failed: task(2))
        #expect(own.count == 1 && own.first?.failedRelease == 2 && own.first?.replicas == 3)
        let other = crashing.causes(rollout: failure(of: "t4"), failed: task(4, generation: 2))
        #expect(other.map(\.about) == ["release 2", "service api"])
        #expect(other.first?.task == "t4")
    }

    @Test func `different causes stay apart, and a completed task is none`() {
        var faults = crashing
        faults.add(task(4), current: Reason(.imageNotFound, "no such image"), incidents: [], isLooping: false)
        faults.add(task(5, state: .stopped), current: Reason(.completed, "done"), incidents: [], isLooping: false)
        #expect(faults.causes().map(\.replicas) == [3, 1])
    }

    @Test func `a log line that each restart repeats appears once`() {
        #expect(WhyApp.excerpt(["no database", "", "no database", "no database"]) == ["no database"])
    }
}
