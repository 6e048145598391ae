// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

@testable import Replication

@Suite struct ApplyPaceTests {
    /// The pause after each of `count` transactions that follow each other as closely as `gap` and the pace allow.
    private func pauses(_ count: Int, gap: Int64, _ pace: inout ApplyPace, _ now: inout Int64) -> [Int64] {
        (0..<count).map { _ in
            pace.countTransaction(at: now)
            let pause = pace.pause(at: now)
            now += max(gap, pause)
            return pause
        }
    }

    @Test func `a long stream of commits is paced, and a burst after a quiet time is not`() {
        var pace = ApplyPace(), now: Int64 = 1
        for _ in 0..<2 {
            let seen = pauses(200, gap: 1, &pace, &now)
            #expect(seen.prefix(50).allSatisfy { $0 == 0 })
            #expect(seen.suffix(100).allSatisfy { $0 == ApplyPace.intervalMilliseconds })
            now += 1_000
        }
    }

    private func proposal(_ token: UInt64, _ change: Change, term: UInt64? = nil) throws -> Proposal {
        Proposal(token: token, payload: try Command(at: .epoch, change: change).encoded(), term: term)
    }

    @Test(arguments: [30, 100, 250])
    func `more nodes do not cause more commits of task reports`(nodes: Int) throws {
        let size = ClusterSize(nodes: nodes), report = try proposal(1, .recordTasks(RecordTasks(reports: [])))
        var reports = HeldReports(), batches: [Int] = []
        // Each node reports once a second, for ten seconds.
        for number in 0..<10 * nodes {
            let urgent = reports.hold(from: [report], in: size)
            #expect(urgent.isEmpty)
            batches.append(reports.release(at: Int64(number * 1_000 / nodes), in: size).count)
        }
        batches.append(reports.release(at: 10_000 + HeldReports.pausesMax * size.pauseMilliseconds, in: size).count)
        expectEqual(batches.first, 1)
        expectEqual(batches.reduce(0, +), 10 * nodes)
        #expect(batches.count { $0 > 0 } <= 10_000 / Int(size.pauseMilliseconds) + 6)
    }

    @Test func `only the reports of nodes wait, and only in a large cluster`() throws {
        let change = Change.recordTasks(RecordTasks(reports: []))
        let all = [try proposal(1, change), try proposal(2, change, term: 7), try proposal(3, .compareState)]
        var reports = HeldReports()
        let small = reports.hold(from: all, in: ClusterSize(nodes: 10))
        let large = reports.hold(from: all, in: ClusterSize(nodes: 11))
        expectEqual(small.map(\.token), [1, 2, 3])
        expectEqual(large.map(\.token), [2, 3])
    }

    @Test func `transactions that ignore the pause do not lengthen it`() {
        var pace = ApplyPace()
        for _ in 0..<1_000 { pace.countTransaction(at: 5_000) }
        expectEqual(pace.pause(at: 5_000), ApplyPace.intervalMilliseconds)
        expectEqual(pace.pause(at: 5_000 + ApplyPace.intervalMilliseconds), 0)
    }

    @Test(arguments: [1, 100])
    func `only a long stream of many reports gets longer pauses`(count: Int) throws {
        let size = ClusterSize(nodes: 100), report = try proposal(1, .recordTasks(RecordTasks(reports: [])))
        var reports = HeldReports()
        let times = stride(from: Int64(0), to: 30_000, by: 200).filter { now in
            _ = reports.hold(from: Array(repeating: report, count: count), in: size)
            return !reports.release(at: now, in: size).isEmpty
        }
        let gaps = zip(times.dropFirst(), times).map { $0 - $1 }
        expectEqual(Set(gaps.prefix(10)), [200])
        expectEqual(Set(gaps.suffix(10)), [count == 1 ? 200 : 1_000])
    }

    @Test func `the nodes of a large cluster poll the leader less often as they wait`() {
        let pauses = [0, 2, 60].map { ClusterSize(nodes: 100).pollPause(after: .seconds($0)) }
        expectEqual(pauses, [.milliseconds(400), .seconds(1), .seconds(2)])
        expectEqual(ClusterSize(nodes: 10).pollPause(after: .seconds(60)), .zero)
    }
}
