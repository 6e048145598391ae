// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Which jobs get a node, and what becomes of those that none takes.
@Suite struct JobPlaceTests {
    private static let memory: Int64 = 1 << 30

    private func state(_ job: ObjectKey, _ cluster: DeviceCluster) throws -> JobRow? {
        try cluster.state.read { try $0.job(job) }
    }

    @Test(arguments: [12, 130])
    func `jobs that no node takes keep no others waiting`(count: Int) throws {
        var cluster = try DeviceCluster(cards: [0])
        for _ in 0..<count { _ = try cluster.begin("train", borrow: nil) }
        try cluster.run()
        var others: [ObjectKey] = []
        for _ in 0..<10 { others.append(try cluster.begin("report", gpus: 0, borrow: nil)) }
        try cluster.run()
        var running = 0
        for job in others { running += try cluster.places(job).count }
        expectEqual(running, 8, "as many as ever")
        for job in others.prefix(8) { try cluster.end(job) }
        try cluster.run()
        for job in others.suffix(2) { try expectEqual(cluster.places(job).count, 1) }
    }

    @Test func `of jobs that wait for room the most urgent one gets it, and its time begins then`() throws {
        var cluster = try DeviceCluster(cards: [0])
        let first = try cluster.begin("first", gpus: 0, borrow: nil, memory: Self.memory)
        try cluster.run()
        let low = try cluster.begin("a-low", gpus: 0, borrow: nil, memory: Self.memory, deadline: 60_000)
        let high = try cluster.begin("z-high", gpus: 0, borrow: nil, memory: Self.memory, priority: 5)
        try cluster.run(seconds: 100)
        #expect(try cluster.places(first).count == 1 && cluster.tasks(low).isEmpty && cluster.tasks(high).isEmpty)
        try cluster.end(first)
        try cluster.run()
        #expect(try cluster.places(high).count == 1 && cluster.tasks(low).isEmpty)
        try cluster.end(high)
        try cluster.run()
        try expectEqual(cluster.places(low).count, 1)
        try cluster.run(seconds: 60)
        try expectEqual(state(low, cluster)?.reason?.code, .deadlineExceeded)
    }

    @Test func `a job that is more urgent than those no node takes does not wait behind them`() throws {
        var cluster = try DeviceCluster(cards: [0])
        let first = try cluster.begin("first", gpus: 0, borrow: nil, memory: Self.memory)
        try cluster.run()
        var waiting: [ObjectKey] = []
        for _ in 0..<20 { waiting.append(try cluster.begin("a-low", gpus: 0, borrow: nil, memory: Self.memory)) }
        try cluster.run()
        let high = try cluster.begin("z-high", gpus: 0, borrow: nil, memory: Self.memory, priority: 5)
        try cluster.run()
        try cluster.end(first)
        try cluster.run()
        try expectEqual(cluster.places(high).count, 1)
        for job in waiting { #expect(try cluster.tasks(job).isEmpty) }
    }

    @Test(arguments: [true, false])
    func `a new leader hears the nodes before it judges a deadline`(hasEnded: Bool) throws {
        var cluster = try DeviceCluster(cards: [0])
        let job = try cluster.begin("short", gpus: 0, borrow: nil, deadline: 15_000)
        try cluster.run(seconds: 3)
        let exit = cluster.now + 3_000
        cluster.now = cluster.now + 20_000
        try cluster.changeLeader()
        try cluster.run(seconds: 2)
        try expectEqual(state(job, cluster)?.state, .running)
        guard hasEnded else {
            try cluster.run(seconds: 15)
            try expectEqual(state(job, cluster)?.reason?.code, .deadlineExceeded)
            return
        }
        let task = try #require(try cluster.tasks(job).first)
        var report = TaskReport(task: task.id, status: TaskStatus(state: .stopped, exitCode: 0))
        report.exitedAt = exit
        try cluster.apply(.recordTasks(RecordTasks(reports: [report])))
        try cluster.run(seconds: 1)
        let row = try #require(try state(job, cluster))
        #expect(row.state == .completed && row.endedAt == exit, "it took as long as its container ran")
    }
}
