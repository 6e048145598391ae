// SPDX-License-Identifier: Apache-2.0
import Expectations
import Orchestrator
import TestSupport
import Testing

@Suite struct WorkQueueTests {
    private static let limits: WorkLimits = WorkLimits(
        workers: 3, workersPerNamespace: 2, deadline: .seconds(5), pause: .milliseconds(100),
        backoff: .seconds(1) ... .seconds(4))

    private func running(_ key: String) -> WorkQueue<String> {
        var queue = WorkQueue<String>(limits: Self.limits)
        queue.add(key, namespace: "", now: 0)
        expectEqual(queue.advance(to: 0).start, [key])
        return queue
    }

    @Test func `changes during a run cause one more run after the pause`() {
        var queue = running("a")
        for time in [Int64(1), 2] { queue.add("a", namespace: "", now: time) }
        #expect(queue.advance(to: 3).start.isEmpty)
        queue.finish("a", next: .done, now: 10)
        #expect(queue.advance(to: 109).start.isEmpty)
        expectEqual(queue.advance(to: 110).start, ["a"])
        queue.finish("a", next: .done, now: 120)
        #expect(queue.advance(to: 220).start.isEmpty)
        #expect(queue.isEmpty)
        expectEqual(queue.wakeAt, nil)
    }

    @Test func `the backoff doubles up to its limit and starts again after a success`() throws {
        var queue = running("a")
        var (now, delays): (Int64, [Int64]) = (0, [])
        for next: NextRun? in [nil, nil, nil, nil, .after(.seconds(30)), nil] {
            queue.finish("a", next: next, now: now)
            expectEqual(queue.dueCount, 0)
            let wake = try #require(queue.wakeAt)
            delays.append(wake - now)
            now = wake
            expectEqual(queue.advance(to: now).start, ["a"])
        }
        expectEqual(delays, [1000, 2000, 4000, 4000, 30_000, 1000])
    }

    @Test func `a change shortens a timer, but not the first step of a backoff`() {
        var queue = running("a")
        queue.finish("a", next: .after(.seconds(30)), now: 0)
        queue.add("a", namespace: "", now: 500)
        expectEqual(queue.advance(to: 500).start, ["a"])
        queue.finish("a", next: nil, now: 500)
        queue.add("a", namespace: "", now: 501)
        expectEqual(queue.wakeAt, 1500)
    }

    @Test func `an overdue key is reported once and keeps its worker`() {
        var queue = running("a")
        #expect(queue.advance(to: 4999).overdue.isEmpty)
        expectEqual(queue.advance(to: 5000).overdue, ["a"])
        queue.add("a", namespace: "", now: 5001)
        let later = queue.advance(to: 60_000)
        #expect(later.start.isEmpty && later.overdue.isEmpty && queue.runningCount == 1)
    }

    @Test func `a namespace with many slow keys leaves a worker, which the others take in turn`() {
        var queue = WorkQueue<String>(limits: Self.limits)
        for number in 0..<100 { queue.add("slow\(number)", namespace: "slow", now: 0) }
        expectEqual(queue.advance(to: 0).start, ["slow0", "slow1"])
        for key in ["a1", "a2", "b1", "b2"] { queue.add(key, namespace: String(key.prefix(1)), now: 1) }
        for key in ["a1", "b1", "a2", "b2"] {
            expectEqual(queue.advance(to: 1).start, [key])
            queue.finish(key, next: .done, now: 1)
        }
        expectEqual(queue.dueCount, 98)
    }

    @Test(arguments: UInt64(1)...30)
    func `random work keeps the limits, and no change or timer is lost`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var queue = WorkQueue<Int>(limits: Self.limits)
        var (running, owed): ([Int], Set<Int>) = ([], [])
        var endedAt: [Int: Int64] = [:]
        var now: Int64 = 0
        for step in 0..<900 {
            // The last steps only finish the work.
            let isBusy = step < 600
            now += Int64.random(in: 0...(isBusy ? 150 : 1000), using: &random)
            if isBusy {
                let key = Int.random(in: 0..<12, using: &random)
                queue.add(key, namespace: "\(key % 3)", now: now)
                owed.insert(key)
            }
            if !running.isEmpty, !isBusy || random.oneIn(2) {
                let key = running.remove(at: Int.random(in: running.indices, using: &random))
                let next: NextRun? = !isBusy || random.oneIn(2) ? .done : random.oneIn(2) ? nil : .after(.seconds(2))
                queue.finish(key, next: next, now: now)
                endedAt[key] = now
                if next != .done { owed.insert(key) }
            }
            let (start, overdue) = queue.advance(to: now)
            #expect(overdue.allSatisfy(running.contains))
            for key in start {
                #expect(!running.contains(key) && now - endedAt[key, default: -100] >= 100)
                #expect(owed.remove(key) != nil, "key \(key) ran without a cause")
                running.append(key)
            }
            let busiest = (0..<3).map { namespace in running.count { $0 % 3 == namespace } }.max() ?? 0
            #expect(running.count <= 3 && busiest <= 2 && queue.runningCount == running.count)
            #expect(queue.dueCount == 0 || running.count == 3 || busiest == 2, "a key waits beside a free worker")
        }
        #expect(owed.isEmpty && queue.isEmpty)
    }
}
