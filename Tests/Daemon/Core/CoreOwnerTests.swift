// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Model
import Orchestrator
import Raft
import Store
import Synchronization
import TestSupport
import Testing

@testable import Replication

@Suite struct CoreOwnerTests {
    /// As when the network cannot be prepared: what went wrong is said when the core has stopped.
    @Test func `a core that was never started stops at once`() async throws {
        try await withTemporaryDirectory("core") { directory in
            let state = try StateMachine(
                path: directory.file("state.sqlite"), initialMembership: Membership(voters: [1]))
            let core = try CoreOwner(
                node: "node1", member: 1, state: state, dataDirectory: directory.path, hasLog: false, mayObserve: false,
                seed: 1, logBegun: {}, log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            let clock = ContinuousClock()
            #expect(clock.measure { core.stop() } < .seconds(10), "20 s when each thread is waited for")
        }
    }

    @Test func `what the state refuses is thrown at whoever proposed it`() async throws {
        try await withTemporaryDirectory("core") { directory in
            let state = try StateMachine(
                path: directory.file("state.sqlite"), initialMembership: Membership(voters: [1]))
            let core = try CoreOwner(
                node: "node1", member: 1, state: state, dataDirectory: directory.path, hasLog: false, seed: 1,
                log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            core.start(
                CoreOwner.Sinks(
                    perform: { _ in }, publish: { _, _ in }, inForce: { _ in }, release: { _ in }, nodes: {},
                    fail: { _ in }))
            defer { core.stop() }
            try await eventually("a leader", within: .seconds(60)) { core.status.consensus.isReady }
            let problem = await #expect(throws: Problem.self) {
                try await core.propose(.giveMember(NodeChange(node: "gone")), as: .duty("test"), deadline: .seconds(20))
            }
            expectEqual(problem?.code, .notFound)
        }
    }

    @Test func `a write that requires a term fails after the next election`() async throws {
        try await withCoreGroup { group in
            try group.start(1, founders: [1])
            let first = try await group.leader(), term = first.core.consensus.status.term
            try await first.put("a", "in time", as: .leader(term: term))
            await group.stop(1)
            try group.start(1, founders: [1], hasLog: true)
            let second = try await group.leader()
            await #expect(throws: CoreOwner.noLeader) {
                try await second.put("a", "late", as: .leader(term: term))
            }
            await #expect(throws: CoreOwner.noLeader, "a duty inside the leader's work") {
                try await Authority.leader(term: term).perform { try await second.put("a", "late") }
            }
            try await second.put("b", "any term")
            try await expectEqual(second.get("a"), "in time")
        }
    }

    @Test func `what ends something is taken while the disk is nearly full, what begins is not`() async throws {
        try await withCoreGroup { group in
            try group.start(1, founders: [1])
            let core = try await group.leader().core
            let node = NodeRow(
                id: "node1", name: "node1", member: 1, address: "127.0.0.1", subnet: AddressRanges.standard.containers,
                cpuMillis: 1000, memoryBytes: 1 << 30, version: BuildInfo.version)
            let beginning: [Change] = [.putNode(node), .raiseLevel(RaiseLevel(level: .newest))]
            for change in beginning { try await core.propose(change, as: .duty("test"), deadline: .seconds(20)) }
            core.isShortOfSpace.withLock { $0 = true }
            func code(_ change: Change) async throws -> Problem.Code? {
                do { try await core.propose(change, as: .duty("test"), deadline: .seconds(20)) } catch let problem
                    as Problem
                {
                    return problem.code
                }
                return nil
            }
            let key = ObjectKey(name: "a-1")
            // They come as far as the state, which knows none of that name.
            let removals: [Change] = [
                .endJob(EndJob(job: key, state: .cancelled)), .stopApp(AppChange(app: key)),
                .changeWeights(ChangeWeights(weights: key, action: .remove(unfinished: true))),
                .setCron(SetCron(cron: key, paused: true, nextAt: nil)),
            ]
            for change in removals { try await expectEqual(code(change), .notFound, "\(change)") }
            let failure = ChangeWeights(
                weights: key, action: .record(volume: "v", version: 1, phase: .failed, reason: Reason(.noSpace, "full"))
            )
            try await expectEqual(code(.changeWeights(failure)), nil)
            let additions: [Change] = [
                .putConfig(PutConfig(config: key, data: "", condition: .none)), .startApp(AppChange(app: key)),
                .setCron(SetCron(cron: key, paused: false, nextAt: nil)),
                .scaleService(ScaleService(app: key, service: "web", replicas: 2)),
            ]
            for change in additions { try await expectEqual(code(change), .noSpace, "\(change)") }
        }
    }

    @Test func `a forwarded write stops waiting for a leader that was replaced`() async throws {
        try await withCoreGroup { group in
            for member: MemberID in 1...3 { try group.start(member, founders: [1, 2, 3]) }
            try await group.leader().put("a", "first")
            let observer = try group.start(4)
            try await eventually("a known leader") {
                observer.core.status.consensus.leader != nil
            }
            group.stall.withLock { $0.isWanted = true }
            // On a busy machine, the election can outlast the write's deadline.
            let write = Task { try? await observer.put("b", "second") }
            let lost = try await eventually("a stalled write", within: .seconds(60)) {
                group.stall.withLock { $0.member }
            }
            group.cut(lost)
            await write.value
            #expect(group.stall.withLock { $0.isCancelled })
        }
    }

    @Test func `task reports that a large cluster holds back are committed`() async throws {
        try await withCoreGroup { group in
            try group.start(1, founders: [1])
            let core = try await group.leader().core
            core.consensus.size = ClusterSize(nodes: 100)
            for _ in 0..<2 * HeldReports.burst {
                try await core.propose(
                    .recordTasks(RecordTasks(reports: [])), as: .duty("test"), deadline: .seconds(60))
            }
        }
    }

    @Test func `who asked a member that leads no more asks the next`() async throws {
        try await withCoreGroup { group in
            try group.start(1, founders: [1])
            let leader = try await group.leader()
            let asked = Mutex(0)
            let answer = try await leader.core.askLeader([], deadline: .seconds(60)) {
                asked.withLock { asked in
                    asked += 1
                    return asked < 3 ? [] : [7]
                }
            } read: {
                $0.first
            }
            expectEqual(answer, 7)
            expectEqual(asked.withLock { $0 }, 3)
        }
    }
}
