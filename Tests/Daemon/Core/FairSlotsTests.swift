// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Programs
import Testing

@testable import DaemonSupport

@Suite struct FairSlotsTests {
    private static func ticket(_ entry: FairQueue.Entry) throws -> FairQueue.Ticket {
        switch entry {
        case .running(let ticket), .waiting(let ticket): return ticket
        case .rejected: throw Problem(.busy, "rejected")
        }
    }

    @Test func `a share waits at its limit while another gets a slot at once`() {
        var queue = FairQueue(limits: .init(slots: 3, slotsPerShare: 2))
        for _ in 0..<5 { _ = queue.enter("noisy") }
        expectEqual(queue.runningCount, 2)
        expectEqual(queue.waitingCount, 3)
        _ = queue.enter("quiet")
        expectEqual(queue.runningCount, 3)
        expectEqual(queue.waitingCount, 3)
    }

    @Test func `waiting shares take turns, however many tickets each has`() throws {
        var queue = FairQueue(limits: .init(slots: 1, slotsPerShare: 1))
        var current = try Self.ticket(queue.enter("a"))
        for name in ["a", "a", "a", "b", "b", "c"] { _ = queue.enter(name) }
        var order: [String] = []
        while let next = queue.leave(current) {
            order.append(next.share)
            current = next
        }
        expectEqual(order, ["a", "b", "c", "a", "b", "a"])
        expectEqual(queue.runningCount, 0)
        expectEqual(queue.waitingCount, 0)
    }

    @Test func `a full queue still accepts the first waiter of another share`() {
        var queue = FairQueue(limits: .init(slots: 1, slotsPerShare: 1, waitingPerShare: 2, waiting: 2))
        let names = ["a", "a", "a", "a", "b", "b"]
        let rejected = names.map { queue.enter($0) == .rejected }
        expectEqual(rejected, [false, false, false, true, false, true])
    }

    @Test func `a waiter leaves the queue at its deadline and when it is cancelled`() async throws {
        let slots = FairSlots(of: "checks", limits: .init(slots: 1, slotsPerShare: 1))
        let held = try await slots.take(for: "a", within: nil)
        let late = await #expect(throws: Problem.self) { _ = try await slots.take(for: "b", within: .milliseconds(10)) }
        expectEqual(late?.code, .busy)

        let cancelled = Task { try await slots.withSlot(for: "b", within: nil) { 1 } }
        let patient = Task { try await slots.withSlot(for: "c", within: nil) { 2 } }
        #expect(await eventually { slots.waitingCount == 2 })
        cancelled.cancel()
        await #expect(throws: CancellationError.self) { try await cancelled.value }
        held.release()
        try await expectEqual(patient.value, 2)
        expectEqual(slots.waitingCount, 0)
    }

    @Test func `a refusal names its cause, and a released slot goes to the waiter`() async throws {
        let slots = FairSlots(limits: .init(slots: 1, slotsPerShare: 1, waitingPerShare: 1))
        let held = try await slots.take(for: "", within: .seconds(1))
        await #expect(throws: FairSlots.Refusal.timedOut) { try await slots.take(for: "", within: .milliseconds(5)) }

        let waiter = Task { try await slots.withSlot(for: "", within: .seconds(60)) { 1 } }
        #expect(await eventually { slots.waitingCount == 1 })
        await #expect(throws: FairSlots.Refusal.queueFull) { try await slots.take(for: "", within: nil) }
        held.release()
        try await expectEqual(waiter.value, 1)
    }
}
