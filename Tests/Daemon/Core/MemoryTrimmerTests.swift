// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Raft
import Store
import TestSupport
import Testing

@testable import DaemonSupport

@Suite struct MemoryTrimmerTests {
    private static let mebibyte = 1 << 20

    private func look(_ schedule: inout TrimSchedule, _ mebibytes: Int, busy: Int64 = 1) -> Bool {
        schedule.isDue(
            resident: mebibytes * Self.mebibyte, processorMilliseconds: busy * 50, elapsedMilliseconds: 5_000)
    }

    @Test func `what the start needed is given back when it is over`() {
        var schedule = TrimSchedule()
        #expect(!look(&schedule, 70, busy: 40), "under load it would be wanted again at once")
        #expect(!look(&schedule, 70, busy: 10))
        #expect(look(&schedule, 70))
    }

    @Test func `a large growth is returned under load too`() {
        var schedule = TrimSchedule()
        #expect(look(&schedule, 92, busy: 90), "before it reaches 100 MB")
        #expect(look(&schedule, 150, busy: 90))
        schedule.trimmed(resident: 140 * Self.mebibyte)
        #expect(!look(&schedule, 150, busy: 90))
    }

    @Test func `a node that is never idle returns a small growth every four minutes`() {
        var schedule = TrimSchedule()
        schedule.trimmed(resident: 50 * Self.mebibyte)
        expectEqual((1...100).first { _ in look(&schedule, 60, busy: 90) }, 48)
        schedule.trimmed(resident: 50 * Self.mebibyte)
        #expect(!(1...100).contains { _ in look(&schedule, 52, busy: 90) })
    }

    @Test func `growth counts from what was left, and what always comes back is asked for ever more rarely`() {
        var schedule = TrimSchedule()
        #expect(look(&schedule, 70))
        schedule.trimmed(resident: 30 * Self.mebibyte)
        #expect(!look(&schedule, 60), "not again at once")
        #expect(!look(&schedule, 60, busy: 30))
        #expect(look(&schedule, 60))
        schedule.trimmed(resident: 30 * Self.mebibyte)
        var times: [Int] = []
        for time in 1...200 where look(&schedule, 40) {
            schedule.trimmed(resident: 30 * Self.mebibyte)
            times.append(time)
        }
        expectEqual(times, [4, 12, 28, 52, 76, 100, 124, 148, 172, 196])
        for _ in 0..<30 { #expect(!look(&schedule, 33)) }
        #expect(look(&schedule, 40), "after a rest it is early again")
    }

    @Test func `a program goes on after memory was given back`() {
        let numbers = (0..<1_000).map { "\($0)" }
        MemoryTrimmer.trim()
        expectEqual(numbers.joined().count, 2_890)
        #expect((MemoryTrimmer.residentBytes() ?? 0) > Self.mebibyte)
    }
}

@Suite struct DiskThreadsTests {
    @Test func `threads for the disk start with their work and end when they are idle`() async throws {
        let threads: DiskThreads = DiskThreads(idleMilliseconds: 20)
        expectEqual(threads.count, 0)
        for _ in 0..<2 {
            try await withThrowingTaskGroup(of: Int.self) { group in
                for _ in 0..<50 {
                    group.addTask { try await threads.run { () throws(Problem) -> Int in threads.count } }
                }
                for try await count in group { #expect(count >= 1 && count <= 4) }
            }
            try await eventually("the threads have ended") { threads.count == 0 }
        }
    }

    @Test func `the state is read on its own threads, and the caller continues on another`() async throws {
        try await withTemporaryDirectory("reads") { directory in
            let threads = DiskThreads(countMax: 1, idleMilliseconds: 600_000)
            let state = try StateMachine(path: directory.file("state.sqlite"), readThreads: threads)
            let reader = try await threads.run { () throws(Problem) in pthread_self() }
            for _ in 0..<20 {
                let used = try await state.read { _ in pthread_self() }
                #expect(used == reader && pthread_self() != reader)
            }
            let cancelled = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await state.read { try $0.nodes() }
            }
            await #expect(throws: CancellationError.self) { try await cancelled.value }
        }
    }

    @Test func `reads that start while the state closes fail without a crash`() async throws {
        try await withTemporaryDirectory("reads") { directory in
            let threads = DiskThreads(countMax: StateMachine.readersMax)
            for _ in 0..<20 {
                let state = try StateMachine(path: directory.file("state.sqlite"), readThreads: threads)
                let readers = (0..<StateMachine.readersMax).map { _ in
                    Task { while (try? await state.read { try $0.nodes() }) != nil {} }
                }
                for _ in 0..<5 { _ = try await state.read { try $0.nodes() } }
                try state.close()
                for reader in readers { await reader.value }
                await #expect(throws: StateMachine.Failure.self) { try await state.read { try $0.nodes() } }
            }
        }
    }
}
