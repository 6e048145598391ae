// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Store
import TestSupport
import Testing

@testable import DaemonSupport

@Suite struct CPUShareTests {
    @Test(arguments: [(1, 3), (2, 3), (3, 1), (6, -1), (64, -1)])
    func `a share waits after its burst, and less on a larger node`(cpus: Int, seconds: Int) {
        let start = ContinuousClock.now
        var budget = CPUBudget(cpus: cpus, now: start)
        budget.spend(.seconds(2), now: start + .seconds(2))
        expectEqual(budget.due, start + .seconds(seconds))
    }

    @Test func `the saved time and the pause of a share are limited`() {
        let later = ContinuousClock.now + .seconds(3600)
        var budget = CPUBudget(cpus: 2, now: .now)
        budget.spend(.seconds(2), now: later)
        expectEqual(budget.due, later + .seconds(1))
        budget.spend(.seconds(600), now: later)
        expectEqual(budget.due, later + .seconds(5))
    }

    private static func compute(for time: Duration) {
        let end = CPUShare.threadTime() + time
        while CPUShare.threadTime() < end {}
    }

    @Test func `streams that block delay neither other streams nor their own requests`() async throws {
        let (started, mayEnd) = (Noted<Int>(0), Noted<Bool>(false))
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { mayEnd.value = true }
            for _ in 0..<64 {
                group.addTask {
                    try await CPUShare.stream(for: "streaming") {
                        started.update { $0 += 1 }
                        while !mayEnd.value { usleep(1_000) }
                    }
                }
            }
            try await eventually("a stream has started") { started.value > 0 }
            try await expectEqual(CPUShare.stream(for: "other") { started.value }, 1)
            try await expectEqual(CPUShare.run(for: "streaming") { started.value }, 1)
        }
    }

    @Test func `a slow change delays the next write of its namespace`() async throws {
        let change = Change.deleteApp(AppChange(app: ObjectKey(namespace: "slow-writer", name: "a")))
        try await CPUShare.run(for: "slow-writer") {
            let start = ContinuousClock.now
            CPUShare.measure(change) { Self.compute(for: .milliseconds(305)) }
            try await CPUShare.current?.takeWriteSlot().release()
            // Sixteen times 0.3 s, less the 3 s that an idle share has saved.
            #expect(ContinuousClock.now - start > .milliseconds(1_700))
        }
    }

    @Test func `many process starts delay the next request of their namespace`() async throws {
        let start = ContinuousClock.now
        // They count as 4 s, and an idle share has saved at most 3 s.
        try await CPUShare.run(for: "starter") { for _ in 0..<100 { CPUShare.countProcessStart() } }
        try await CPUShare.run(for: "starter") { #expect(ContinuousClock.now - start > .milliseconds(900)) }
    }

    @Test func `handlers that block delay only their own namespace`() async throws {
        let (started, mayEnd) = (Noted<Int>(0), Noted<Bool>(false))
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { mayEnd.value = true }
            for _ in 0..<64 {
                group.addTask {
                    try await CPUShare.run(for: "blocking") {
                        started.update { $0 += 1 }
                        while !mayEnd.value { usleep(1_000) }
                    }
                }
            }
            try await eventually("a handler runs") { started.value > 0 }
            let seen = try await CPUShare.run(for: "other") {
                try await CPUShare.run(for: "other") { await CPUShare.value { started.value } }
            }
            expectEqual(seen, 1)
        }
        expectEqual(started.value, 64)
    }
}
