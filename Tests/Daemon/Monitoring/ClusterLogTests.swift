// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Synchronization
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import ClusterAdmin
@testable import ClusterMembership
@testable import DaemonSupport
@testable import Logs
@testable import Store

@Suite struct ClusterLogTests {
    private static func line(_ number: Int, _ task: TaskID = "t") -> AppLogLine {
        AppLogLine(
            task: task, service: "web", at: Timestamp(milliseconds: Int64(number)), stream: .stdout, text: "\(number)")
    }

    private static func stream(_ numbers: [Int], by count: Int = 2) -> LogLines {
        AsyncThrowingStream { output in
            for start in stride(from: 0, to: numbers.count, by: count) {
                output.yield(numbers[start..<min(start + count, numbers.count)].map { line($0) })
            }
            output.finish()
        }
    }

    @Test func `an inspection keeps only the start of a long line`() async throws {
        let text: String = String(repeating: "a", count: 1 << 20)
        let line = TaskLogLine(at: Timestamp(milliseconds: 0), stream: .stdout, text: text, bytes: text)
        let batches = AsyncThrowingStream<TaskLogBatch, any Error> { output in
            output.yield(TaskLogBatch([line, line]))
            output.finish()
        }
        let lines: [TaskLogLine] = try await ObservationCall.shortLines(of: batches, SecretFilter())
        expectEqual(lines.map(\.text.utf8.count), [1_000, 1_000])
        expectEqual(lines.first?.bytes, nil)
    }

    @Test func `the unread lines of a namespace have a share of memory`() async throws {
        var long = Self.line(1)
        long.text = String(repeating: "a", count: 1 << 20)
        let source = LogSource(id: "long") { [long] in
            AsyncThrowingStream { output in
                output.yield([long])
                output.finish()
            }
        }
        func open(_ share: String) -> LogReader {
            LogReader(LogMerger.merge(Array(repeating: source, count: 30), follow: false, share: share))
        }
        let first = open("loud")
        #expect(try await first.next() != nil)
        await #expect(throws: Problem.self) { _ = try await open("loud").next() }
        #expect(try await open("quiet").next() != nil)
        while try await first.next() != nil {}
        #expect(try await open("loud").next() != nil)
    }

    @Test func `a long tail comes in small batches`() async throws {
        var batches: [[AppLogLine]] = []
        for try await lines in LastLines.last(2_500, of: Self.stream(Array(0..<6_000), by: 500), share: "tail") {
            batches.append(lines)
        }
        expectEqual(batches.map(\.count), [1_024, 1_024, 452])
        expectEqual(batches.joined().map(\.text), (3_500..<6_000).map { "\($0)" })
    }

    @Test func `sources are merged by time, each opened once`() async throws {
        let sources = [[1, 4, 6], [2, 3, 7], [], [5]].enumerated().map { index, numbers in
            LogSource(id: "\(index)") { Self.stream(numbers) }
        }
        var seen: [String] = []
        for try await lines in LogMerger.merge(sources, follow: false) { seen += lines.map(\.text) }
        expectEqual(seen, (1...7).map { "\($0)" })
    }

    @Test func `what is stored comes by time when it is followed, too, and then what is new`() async throws {
        let (first, one) = AsyncThrowingStream.makeStream(of: [AppLogLine].self, throwing: (any Error).self)
        let (second, two) = AsyncThrowingStream.makeStream(of: [AppLogLine].self, throwing: (any Error).self)
        one.yield([1, 4].map { Self.line($0) })
        one.yield([Self.line(5)])
        one.yield([])
        two.yield([2, 3, 6].map { Self.line($0) })
        two.yield([])
        let sources = [LogSource(id: "1") { first }, LogSource(id: "2") { second }]
        var seen: [String] = []
        for try await lines in LogMerger.merge(sources, follow: true) {
            seen += lines.map(\.text)
            if lines.isEmpty {
                one.yield([Self.line(7)])
                one.finish()
                two.finish()
            }
        }
        expectEqual(seen, (1...7).map { "\($0)" })
    }

    @Test func `a node that has no task for a moment is not followed twice`() async throws {
        let node = LogSource(id: "node") {
            AsyncThrowingStream { output in
                output.yield([Self.line(1)])
                output.yield([])
            }
        }
        let lists = Mutex<ArraySlice<[LogSource]>>([[], [node]])
        var seen: [String] = []
        for try await lines in LogMerger.merge([node], follow: true, later: { lists.withLock { $0.popFirst() } }) {
            seen += lines.map(\.text)
        }
        expectEqual(seen, ["1"])
    }

    private static func task(
        _ id: TaskID, _ replica: Int?, sequence: UInt64, state: TaskState = .running, restarts: Int = 0
    ) -> TaskRow {
        let isRunning = state == .running
        return TaskRow(
            id: id, app: ObjectKey(name: "shop"), service: "db", generation: 1, release: 1, node: "n",
            goal: isRunning ? .run : .stop, address: IPv4Address(value: 0), image: "db",
            status: TaskStatus(
                state: state, pid: isRunning ? 7 : nil, restarts: restarts, startedAt: Timestamp(milliseconds: 1)),
            createdAt: Timestamp(milliseconds: 0), endedAt: nil, sequence: sequence, version: sequence,
            replica: replica, sharedSpec: SharedSpec(ServiceSpec(name: "db", image: "db")))
    }

    @Test func `ended tasks are shown when they are named, and what ran before when it is asked for`() throws {
        let tasks = [
            Self.task("ka", 1, sequence: 1, state: .stopped), Self.task("kb", 1, sequence: 2),
            Self.task("kc", 2, sequence: 3, restarts: 2), Self.task("kd", 3, sequence: 4),
        ]
        func chosen(_ targets: [LogSelection.Target], _ isPrevious: Bool = false) -> [String] {
            LogSelection(targets: targets, isPrevious: isPrevious).choices(among: tasks)
                .map { "\($0.task.id) \($0.containers)" }
        }
        expectEqual(chosen([]), ["kb all", "kc all", "kd all"])
        expectEqual(chosen([.init(app: "shop", replica: 1), .init(task: "kd")]), ["kb all", "kd all"])
        expectEqual(chosen([.init(task: "ka")]), ["ka all"])
        expectEqual(chosen([.init(app: "shop")], true), ["ka last", "kc beforeLast"])
        #expect(chosen([.init(app: "other")]).isEmpty)
    }

    @Test func `nothing is to come when all that was to run has ended for good`() {
        var done = Self.task("ka", 1, sequence: 1, state: .stopped), failed = Self.task("kb", 2, sequence: 2)
        (done.goal, failed.status.state) = (.run, .failed)
        #expect(!LogSelection(targets: []).isOver([done, failed]), "it is started again")
        failed.spec.restart = .no
        #expect(LogSelection(targets: []).isOver([done, failed]))
        #expect(!LogSelection(targets: []).isOver([done, Self.task("kc", 3, sequence: 3)]))
        #expect(
            !LogSelection(targets: []).isOver([Self.task("kd", 1, sequence: 4, state: .stopped)]), "it may be started")
        #expect(!LogSelection(targets: []).isOver([]))
        let named = LogSelection(targets: [.init(task: "kd")])
        #expect(named.isOver([Self.task("kd", 1, sequence: 4, state: .stopped)]), "its successor is not meant")
    }

    /// Who follows it would wait for seconds to hear that nothing comes.
    @Test func `what has ended is read and not followed, once its last lines are there`() {
        var done = Self.task("ka", 1, sequence: 1, state: .stopped)
        (done.goal, done.endedAt) = (.run, Timestamp(milliseconds: 10_000))
        let selection = LogSelection(targets: [.init(app: "shop")], follow: true)
        #expect(selection.isAtRest([done], now: Timestamp(milliseconds: 11_000)))
        #expect(!selection.isAtRest([done], now: Timestamp(milliseconds: 10_999)), "its last lines may be on their way")
        #expect(!selection.isAtRest([done, Self.task("kb", 2, sequence: 2)], now: Timestamp(milliseconds: 99_000)))
        #expect(!selection.isAtRest([], now: Timestamp(milliseconds: 99_000)), "it waits for the first one")
    }

    @Test func `what ran before a release is among the lines of its service, and ends nothing`() {
        var command = Self.task("ka", 1, sequence: 1, state: .stopped)
        command.service = ReleaseCommand.taskName(of: "db")
        let tasks = [command, Self.task("kb", 1, sequence: 2)]
        for target in [LogSelection.Target(app: "shop"), .init(app: "shop", service: "db")] {
            expectEqual(LogSelection(targets: [target]).choices(among: tasks).map(\.task.id), ["ka", "kb"])
        }
        command.goal = .run
        #expect(!LogSelection(targets: [.init(app: "shop")]).isOver([command]), "replicas are to come")
    }

    @Test func `of a service that is stopped there is what ran last, and of a replaced task only its successor`() {
        let stopped = [
            Self.task("ka", 1, sequence: 1, state: .stopped), Self.task("kb", 1, sequence: 2, state: .stopped),
            Self.task("kc", 2, sequence: 3, state: .stopped),
        ]
        var ending = Self.task("kd", 1, sequence: 4)
        ending.goal = .stop
        let replaced = [ending, Self.task("ke", 1, sequence: 5)]
        func chosen(_ tasks: [TaskRow], _ targets: [LogSelection.Target], follow: Bool = false) -> [String] {
            LogSelection(targets: targets, follow: follow).choices(among: tasks).map(\.task.id.raw)
        }
        expectEqual(chosen(stopped, [.init(app: "shop")]), ["kb", "kc"])
        #expect(chosen(stopped, []).isEmpty, "of all apps, those that run")
        expectEqual(chosen(replaced, [.init(app: "shop")]), ["ke"])
        expectEqual(chosen(replaced, [.init(app: "shop")], follow: true), ["kd", "ke"])
    }

    @Test func `a target is an app, a service or a replica`() throws {
        for text in ["web", "shop/db", "web.2", "shop/db.2"] {
            try expectEqual(LogSelection.Target(text[...]).description, text)
        }
        for text in ["", "web.", "web.0", "web.x", "/db", "a/b/c", "Web"] {
            #expect(throws: Problem.self) { try LogSelection.Target(text[...]) }
        }
    }

    @Test func `a session is read page by page, in order and to its end`() async throws {
        let sessions = LogSessions(silenceMax: .seconds(300))
        let number = try await sessions.open(Self.stream(Array(1...5_000), by: 700), for: 7)
        var seen: [String] = []
        while true {
            let page = try await sessions.page(number, for: 7)
            #expect(page.lines.count <= 2_048)
            seen += page.lines.map(\.text)
            if page.isEnd { break }
        }
        expectEqual(seen, (1...5_000).map { "\($0)" })
        await #expect(throws: Problem.self) { _ = try await sessions.page(number, for: 7) }
    }

    @Test func `a session belongs to the node that opened it, and one node has a bounded number`() async throws {
        let sessions = LogSessions(silenceMax: .seconds(300))
        let number = try await sessions.open(Self.stream([1]), for: 7)
        await #expect(throws: Problem.self) { _ = try await sessions.page(number, for: 8) }
        for _ in 1..<LogSessions.perNodeMax { _ = try await sessions.open(Self.stream([1]), for: 7) }
        let refused = await #expect(throws: Problem.self) { _ = try await sessions.open(Self.stream([1]), for: 7) }
        expectEqual(refused?.code, .busy)
        _ = try await sessions.open(Self.stream([1]), for: 8)
    }

    @Test func `a reader that goes ends what it read from`() async throws {
        let sessions = LogSessions(silenceMax: .seconds(300))
        let (stream, output) = AsyncThrowingStream.makeStream(of: [AppLogLine].self, throwing: (any Error).self)
        let (ended, end) = AsyncStream.makeStream(of: Void.self)
        output.onTermination = { _ in end.finish() }
        let number = try await sessions.open(stream, for: 7)
        await sessions.close(number, for: 7)
        for await _ in ended {}
    }

    @Test func `what both ends saw before a join is put together`() throws {
        let node = PreflightAnswer.Node(
            name: "alpha", address: "192.0.2.1", peerAddress: "192.0.2.1:4484", apiAddress: "192.0.2.1:4483")
        let address = try #require(IPv4Address("192.0.2.1"))
        func judge(_ there: Knocks, _ here: Knocks, closed: [Int: String] = [:]) -> [JoinFinding.Check] {
            let answer = PreflightAnswer(
                findings: [], ranges: .standard, nodes: [node],
                knocks: ["alpha": KnockAnswer(closed: closed, heard: there)])
            return Preflight.judge(answer, [address: here], ports: [4484, 4483]).map(\.check)
        }
        expectEqual(judge(.all, .all), [])
        expectEqual(judge([], .all), [.udpOut])
        expectEqual(judge(.all, []), [.udpIn])
        expectEqual(judge([.small], .all), [.mtu])
        expectEqual(judge(.all, [.small]), [.mtu])
        expectEqual(judge([], [], closed: [4484: "no answer", 4483: "no answer"]), [.tcpIn, .tcpIn, .udpOut, .udpIn])
    }

    @Test func `several things in the way are one refusal that names them all`() {
        let two = [
            JoinFinding(.clock, .conflict, "the clock is wrong", hint: "set it"),
            JoinFinding(.name, .conflict, "the name is taken", hint: "choose another"),
        ]
        let problem = two.problem
        expectEqual(problem?.detail.contains("2 problems"), true)
        expectEqual(problem?.detail.contains("the name is taken"), true)
        expectEqual(problem?.hint, "set it\nchoose another")
        expectEqual([JoinFinding]().problem, nil)
        expectEqual([two[0]].problem?.detail, "the clock is wrong")
    }

    @Test func `all that is wrong with a machine is said, not the first of it`() throws {
        let other = NodeRow(
            id: "n1", name: "alpha", member: 1, address: "192.0.2.1", peerAddress: "192.0.2.1:4484", apiAddress: "",
            subnet: AddressRanges.standard.containers, cpuMillis: 1, memoryBytes: 1, version: "1")
        let wrong = PreflightQuestion(name: "alpha", version: "0.0.0", now: Clock.now().milliseconds - 600_000)
        let found = JoinRequests.objections(to: wrong, [other], .previous)
        expectEqual(found.map(\.check), [.version, .clock, .name])
        #expect(found.allSatisfy { $0.hint != nil } && found[1].message.contains("behind"))
        let right = PreflightQuestion(name: "beta", version: BuildInfo.version, now: Clock.now().milliseconds)
        #expect(JoinRequests.objections(to: right, [other], .newest).isEmpty)
        expectEqual(
            JoinRequests.objections(
                to: PreflightQuestion(name: "a b", version: BuildInfo.version, now: Clock.now().milliseconds), [],
                .newest
            ).map(\.check), [.name])
    }

    @Test func `clocks and versions are compared without arithmetic that ends the daemon`() {
        expectEqual(LeaderDuties.clockFinding(Clock.now().milliseconds), nil)
        for time in [Int64.min, 0, .max] { expectEqual(LeaderDuties.clockFinding(time)?.check, .clock) }
        expectEqual(LeaderDuties.versionFinding("0.0.0", .previous)?.check, .version)
    }
}
