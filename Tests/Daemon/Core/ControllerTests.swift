// SPDX-License-Identifier: Apache-2.0
import Control
import Expectations
import HTTPClient
import Logging
import Model
import Raft
import Store
import Synchronization
import TestSupport
import Testing

@testable import GitSources
@testable import Replication

/// Its keys are the configs whose names start with `job`.
private final class ConfigController: Controller {
    typealias Work = @Sendable (_ key: String, _ runs: Int, _ leader: Authority) async throws -> NextRun

    static let name: String = "configs"
    let limits: WorkLimits
    let listings: Mutex<Int> = Mutex(0)
    let endedTerms: Mutex<Int> = Mutex(0)
    let started: Mutex<[String]> = Mutex([])
    private let work: Work

    init(deadline: Duration? = nil, _ work: @escaping Work) {
        limits = WorkLimits(deadline: deadline, pause: .zero, backoff: .milliseconds(10) ... .milliseconds(20))
        self.work = work
    }

    func allKeys(in state: StateView) throws -> [String] {
        listings.withLock { $0 += 1 }
        return try state.config(ObjectKey(name: "job")) == nil ? [] : ["job"]
    }

    func keys(for touched: Touched, in state: StateView) -> [String] {
        touched.events.filter { $0.kind == .config && $0.name.hasPrefix("job") }.map(\.name)
    }

    func subject(of key: String) -> ControllerSubject { .app(ObjectKey(name: key)) }
    func makeMemory() -> Int { 0 }
    func termEnded() { endedTerms.withLock { $0 += 1 } }

    func reconcile(_ key: String, _ runs: inout Int, as leader: Authority) async throws -> NextRun {
        runs += 1
        started.withLock { $0.append(key) }
        return try await work(key, runs, leader)
    }
}

@Suite struct ControllerTests {
    private static func put(_ name: String, _ data: String) -> Change {
        .putConfig(PutConfig(config: ObjectKey(name: name), data: data, condition: .none))
    }

    private func run(
        _ controllers: [ConfigController], on node: CoreGroup.Node, _ body: (ControllerRunner) async throws -> Void
    ) async throws {
        let runner = ControllerRunner(core: node.core, log: SimulatedNode.quiet)
        try await withServices([.init(service: runner.service(of: controllers))]) { _ in
            try await eventually("the controllers have started", within: .seconds(60)) {
                controllers.allSatisfy { $0.listings.withLock { $0 > 0 } }
            }
            try await body(runner)
        }
    }

    private func handOver(from node: CoreGroup.Node, to next: CoreGroup.Node) async throws {
        try await eventually("member \(next.member) leads", within: .seconds(60)) {
            if next.core.consensus.status.isReady, !node.core.consensus.status.isLeader { return true }
            _ = try? await next.core.transferLeadership(to: next.member)
            return false
        }
    }

    @Test func `writes run only their own keys, cause no listing, and pass a controller that hangs`() async throws {
        try await withCoreGroup { group in
            let node = try group.start(1, founders: [1])
            let quick = ConfigController { _, _, _ in .done }
            let slow = ConfigController { _, _, _ in
                try await Task.sleep(for: .seconds(3600))
                return .done
            }
            try await run([slow, quick], on: node) { runner in
                for (count, name) in ["job1", "job2"].enumerated() {
                    try await node.put("other", name)
                    try await node.put(name, "")
                    try await eventually("\(name) has run") { quick.started.withLock { $0.count > count } }
                }
                runner.wake(ConfigController.self, "job3")
                try await eventually("the woken key has run") { quick.started.withLock { $0.count > 2 } }
                expectEqual(quick.started.withLock { $0 }, ["job1", "job2", "job3"])
                expectEqual(quick.listings.withLock { $0 }, 1)
            }
        }
    }

    @Test func `a failing key is retried with its memory, and reported until it succeeds`() async throws {
        try await withCoreGroup { group in
            let node = try group.start(1, founders: [1])
            let controller = ConfigController { _, runs, _ in
                if try await node.get("repaired") != nil { return .done }
                throw Problem(.conflict, "attempt \(runs)", hint: "repair it")
            }
            try await run([controller], on: node) { runner in
                try await node.put("job", "")
                try await eventually("three failures") { runner.ownFailures(in: "default").first?.count ?? 0 >= 3 }
                let failure = try #require(runner.ownFailures(in: nil).first)
                expectEqual(failure.reason.message, "attempt \(failure.count)")
                expectEqual(failure.reason.hint, "repair it")
                expectEqual(failure.name, "job")
                #expect(runner.ownFailures(in: "other").isEmpty)
                #expect(runner.metricsText.contains("hivemind_controller_failing_keys{controller=\"configs\"} 1\n"))
                try await node.put("repaired", "")
                try await eventually("no failure") { runner.ownFailures(in: nil).isEmpty }
            }
        }
    }

    @Test func `the HTTP requests of a run count against the namespace of its key`() async throws {
        try await withCoreGroup { group in
            let node = try group.start(1, founders: [1])
            let controller = ConfigController { _, _, _ in throw Problem(.conflict, HTTPClient.share ?? "none") }
            try await run([controller], on: node) { runner in
                try await node.put("job", "")
                try await eventually("the key has run") { !runner.ownFailures(in: nil).isEmpty }
                expectEqual(runner.ownFailures(in: nil).first?.reason.message, "controllers of default")
            }
        }
    }

    @Test func `a run is cancelled at its deadline and runs again`() async throws {
        try await withCoreGroup { group in
            let node = try group.start(1, founders: [1])
            let controller = ConfigController(deadline: .milliseconds(20)) { _, _, _ in
                try await Task.sleep(for: .seconds(3600))
                return .done
            }
            try await run([controller], on: node) { runner in
                try await node.put("job", "")
                try await eventually("a second run") { controller.started.withLock { $0.count > 1 } }
                expectEqual(runner.ownFailures(in: nil).map(\.reason.code), [.deadlineExceeded])
            }
        }
    }

    @Test func `a former leader's write is neither forwarded nor accepted in its next term`() async throws {
        try await withCoreGroup { group in
            let (first, second) = (try group.start(1, founders: [1, 2]), try group.start(2, founders: [1, 2]))
            try await handOver(from: second, to: first)
            try await first.put("job", "")
            let (terms, input) = AsyncStream.makeStream(of: Authority.self)
            let controller = ConfigController { _, _, leader in
                try await first.core.propose(Self.put("result", "in time"), as: leader, deadline: .seconds(20))
                input.yield(leader)
                try await Task.sleep(for: .seconds(3600))
                return .done
            }
            try await run([controller], on: first) { _ in
                let former = try #require(await terms.first { _ in true })
                try await handOver(from: first, to: second)
                try await eventually("the run is cancelled") { controller.endedTerms.withLock { $0 > 0 } }
                let late = Self.put("late", "")
                // Also in the current term: a follower must not forward a leader's write.
                for authority in [former, .leader(term: second.core.consensus.status.term)] {
                    await #expect(throws: CoreOwner.noLeader) {
                        try await first.core.propose(late, as: authority, deadline: .seconds(20))
                    }
                }
                try await handOver(from: second, to: first)
                try await eventually("the key runs in the new term") { controller.started.withLock { $0.count > 1 } }
                // A write that passed the check in `propose` just before the term ended.
                let payload = try Command(at: Timestamp(milliseconds: 0), change: late).encoded()
                let outcome = await first.core.proposals.propose(deadline: .max) { token in
                    first.core.consensus.take([.propose([Proposal(token: token, payload: payload, term: former.term)])])
                }
                guard case .refused(.notLeader) = outcome else { throw TestFailure("the write ended as \(outcome)") }
                try await expectEqual(first.get("late"), nil)
                try await expectEqual(first.get("result"), "in time")
            }
        }
    }

    @Test func `a git source reads the state in its namespace's share`() async throws {
        try await SourceController.withReaders(of: "team") {
            #expect(StateMachine.readerShare != nil)
            expectEqual(HTTPClient.share, nil)
        }
    }
}
