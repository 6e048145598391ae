// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import RaftLog
import Synchronization
import Testing

@testable import Replication

@Suite struct NodeLoopTests {
    private final class Events: Sendable {
        private let list = Mutex<[String]>([])
        var all: [String] { list.withLock { $0 } }
        func add(_ event: String) { list.withLock { $0.append(event) } }
    }

    private struct Loop: NodeLoop {
        let pace: Pace
        let events: Events
        let work: @Sendable (Int) throws -> Wake
        var count = 0
        var duty: StaticString? { "tests" }

        mutating func round() async throws -> Wake {
            _ = try Authority.required()
            count += 1
            events.add("round")
            return try work(count)
        }

        func report(_ error: any Error) { events.add("error") }
        func finish() async { events.add("finish after \(count)") }
    }

    private static func write(_ index: UInt64, to proposals: Proposals) {
        proposals.applied([NodeCore.AppliedEntry(position: LogPosition(index: index, term: 1), result: nil)])
    }

    @Test func `an idle loop gets its next round from a write, also from one during its round`() async throws {
        let (proposals, events) = (Proposals(), Events())
        let loop = Loop(pace: .state(every: .milliseconds(1), proposals), events: events) { count in
            if count == 1 { Self.write(1, to: proposals) }
            return .onWrite
        }
        let service = Task { try await loop.run() }
        #expect(await eventually { proposals.watching == 1 && events.all.count == 2 })
        Self.write(2, to: proposals)
        #expect(await eventually { proposals.watching == 1 && events.all.count == 3 })
        service.cancel()
        try await service.value
        expectEqual(events.all, ["round", "round", "round", "finish after 3"])
    }

    @Test func `a round that fails or has work is repeated without a write`() async throws {
        let (proposals, events) = (Proposals(), Events())
        let loop = Loop(pace: .state(every: .milliseconds(1), proposals), events: events) { count in
            if count == 1 { throw Problem(.busy, "planted") }
            return count == 2 ? .onTimer : .onWrite
        }
        let service = Task { try await loop.run() }
        #expect(await eventually { proposals.watching == 1 })
        service.cancel()
        try await service.value
        expectEqual(events.all, ["round", "error", "round", "round", "finish after 3"])
    }

    @Test func `a loop on a timer waits before its first round`() async throws {
        for pace in [Pace.tick(.seconds(86_400)), .pause(.seconds(86_400))] {
            let loop = Loop(pace: pace, events: Events()) { _ in .onTimer }
            let service = Task { try await loop.run() }
            try await Task.sleep(for: .milliseconds(10))
            service.cancel()
            try await service.value
            expectEqual(loop.events.all, ["finish after 0"])
        }
    }
}
