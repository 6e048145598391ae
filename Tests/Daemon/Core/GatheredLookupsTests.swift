// SPDX-License-Identifier: Apache-2.0
import DaemonSupport
import Expectations
import Synchronization
import Testing

@Suite struct GatheredLookupsTests {
    private final class Counter: Sendable {
        private let count = Mutex(0)

        @discardableResult func add(_ amount: Int) -> Int {
            count.withLock {
                $0 += amount
                return $0
            }
        }
    }

    @Test func `callers share lookups, and none gets an answer that was read before its call`() async throws {
        let lookups = GatheredLookups<String, Int>(gather: { try? await Task.sleep(for: .milliseconds(50)) })
        let version = Counter(), started = Counter()
        let (entered, enter) = AsyncStream<Void>.makeStream(), (released, release) = AsyncStream<Void>.makeStream()
        // A slow lookup delays no later one.
        async let first = lookups.answer(for: "web") {
            enter.finish()
            for await _ in released {}
            return -1
        }
        for await _ in entered {}
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 0..<500 {
                group.addTask {
                    let written = version.add(1)
                    let seen = try await lookups.answer(for: "web") {
                        started.add(1)
                        return version.add(0)
                    }
                    #expect(seen >= written)
                }
            }
        }
        release.finish()
        try await expectEqual(first, -1)
        #expect(started.add(0) < 500)
    }

    @Test func `a lookup without a concurrent one starts immediately, also after a failure`() async throws {
        let lookups = GatheredLookups<String, Int>(gather: { Issue.record("it waited") })
        await #expect(throws: CancellationError.self) {
            try await lookups.answer(for: "web") { throw CancellationError() }
        }
        try await expectEqual(lookups.answer(for: "web") { try await lookups.answer(for: "db") { 2 } }, 2)
    }
}
