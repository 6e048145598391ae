// SPDX-License-Identifier: Apache-2.0
import APIModel
import ContainerRuntime
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Alerts
@testable import AppManagement
@testable import Backend
@testable import DaemonSupport
@testable import Logs
@testable import SimulatedEffects
@testable import WebRouting

/// What people hear of jobs: how far they are, and how they ended.
@Suite struct JobNewsTests {
    /// A state with one node, in which jobs are run by hand.
    private struct Ground {
        let state: StateMachine
        private var index: UInt64 = 0

        init() throws {
            state = try StateMachine(path: nil)
            let node = NodeRow(
                id: "n", name: "n", member: 1, address: "127.0.0.1",
                subnet: IPv4Subnet("10.210.0.0/24") ?? AddressRanges.standard.containers, cpuMillis: 2000,
                memoryBytes: 1 << 30, version: BuildInfo.version)
            try apply(.putNode(node))
            try apply(.raiseLevel(RaiseLevel(level: .newest)))
        }

        mutating func apply(_ change: Change) throws {
            index += 1
            let command = Command(at: Timestamp(milliseconds: Int64(index) * 1_000), change: change)
            let applied = try state.apply([.init(index: index, term: 1, command: command)])
            if case .refused(let problem) = applied.results.first?.outcome { throw problem }
        }

        /// With one copy, the task of that name.
        mutating func start(_ name: String, task: TaskID, host: Int, file: String? = nil) throws -> ObjectKey {
            var service = ServiceSpec(name: "work", image: "work:1")
            service.restart = .no
            let spec = JobSpec(service: service, progressFile: file)
            try apply(.putJob(PutJob(namespace: "default", name: name, spec: spec)))
            let key = ObjectKey(name: "\(name)-\(index)")
            try apply(.startJob(JobChange(job: key)))
            guard let address = IPv4Address("10.210.0.\(host)"),
                let generation = try state.read({ try $0.services(app: key.name) }).first?.generation
            else { throw TestFailure("job \(key) has not started") }
            let copy = NewTask(
                id: task, app: key, service: "work", generation: generation, node: "n", address: address)
            try apply(.assignTasks(AssignTasks(tasks: [copy])))
            return key
        }

        mutating func end(_ key: ObjectKey) throws { try apply(.endJob(EndJob(job: key, state: .completed))) }

        func news(beyond memory: JobMessenger.Memory = .init()) throws -> [String] {
            let news = try state.read { try JobMessenger.news(in: $0, beyond: memory) }
            return news.flatMap { one in one.ends.map { "\(one.target.name) \($0.key.name)" } }
        }
    }

    @Test func `the last word of each running job counts, and none of those that are over`() async throws {
        let directory = try TemporaryDirectory("job-news")
        defer { directory.remove() }
        var ground = try Ground()
        let first = try ground.start("a", task: "t1", host: 2)
        _ = try ground.start("b", task: "t2", host: 3)
        let third = try ground.start("c", task: "t3", host: 4)
        let runtime = SimulatedRuntime()
        let progress = LocalJobProgress(
            logs: LocalLogs(
                own: "n", state: ground.state, runtime: runtime, requests: RequestLog(dataDirectory: directory.path)),
            filter: { _ in SecretFilter() })
        for line in ["::progress 10 begun", "::progress 42 half", "some words"] { runtime.write(line, by: "t1") }
        runtime.write("nothing of that kind", by: "t2")
        runtime.write("::progress 99", by: "t3")
        let said = try await progress.look().map { "\($0.job) \($0.line)" }
        expectEqual(said, ["\(first) ::progress 42 half", "\(third) ::progress 99"])
        try ground.end(third)
        runtime.write("::progress 60", by: "t1")
        try await expectEqual(progress.look().map(\.line), ["::progress 60"])
    }

    private struct Files: FileEndReading {
        func end(of path: String, in task: TaskID, bytesMax: Int) async -> ContainerText? {
            guard path != "/none" else { return nil }
            return ContainerText(text: "::progress 10\n70 \(path) of \(task)\n\n", at: Clock.now())
        }
    }

    @Test func `the last line of a job's file counts as one of its output`() async throws {
        try await withTemporaryDirectory("job-file") { directory in
            var ground = try Ground()
            let first = try ground.start("a", task: "t1", host: 2, file: "/state")
            let second = try ground.start("b", task: "t2", host: 3, file: "/none")
            _ = try ground.start("c", task: "t3", host: 4)
            let runtime = SimulatedRuntime()
            runtime.write("::progress 20", by: "t2")
            let progress = LocalJobProgress(
                logs: LocalLogs(
                    own: "n", state: ground.state, runtime: runtime,
                    requests: RequestLog(dataDirectory: directory.path)), files: Files(),
                filter: { _ in SecretFilter() })
            // A look does not wait long for files.
            let said: [SaidProgress] = try await eventually("the file is read") {
                let said = try await progress.look()
                return said.count >= 2 ? said : nil
            }
            expectEqual(said.map(\.job), [first, second])
            expectEqual(said.map { JobProgress($0.line)?.percent }, [70, 20])
            expectEqual(said.first.flatMap { JobProgress($0.line)?.text }, "/state of t1")
        }
    }

    @Test func `what somebody was told is not said again, though the state does not know yet`() throws {
        var ground = try Ground()
        try ground.apply(
            .putNotifyTarget(
                NotifyTargetRow(
                    name: "ci", kind: .webhook, host: "h", sealedURL: "AA==", createdAt: Timestamp(milliseconds: 0),
                    events: [.jobs])))
        let first = try ground.start("a", task: "t1", host: 2)
        #expect(try ground.news().isEmpty)
        try ground.end(first)
        try expectEqual(ground.news(), ["ci \(first.name)"])
        var memory = JobMessenger.Memory()
        memory.quietThrough = try ground.state.read { try $0.meta() }.appliedIndex
        #expect(try ground.news(beyond: memory).isEmpty)
        let second = try ground.start("b", task: "t2", host: 3)
        try ground.end(second)
        try expectEqual(ground.news(beyond: memory), ["ci \(second.name)"])
    }

    @Test func `a job that no node takes is listed as queued, with the reason`() throws {
        var ground = try Ground()
        let placed = try ground.start("a", task: "t1", host: 2)
        var service = ServiceSpec(name: "work", image: "work:1", restart: .no)
        service.placement = Placement(constraints: ["node.labels.disk == ssd"])
        try ground.apply(.putJob(PutJob(namespace: "default", name: "b", spec: JobSpec(service: service))))
        let key = try #require(try ground.state.read { try $0.nextJobs(limit: 1) }.first)
        try ground.apply(.startJob(JobChange(job: key)))
        let state = ground.state
        func listed(_ wanted: JobState?) throws -> [JobView] {
            try state.read { view in
                try Jobs.listedJobs(
                    view, namespace: nil, name: nil, wanted: wanted, limit: 1, reasons: PlacementReasons(found: nil),
                    said: [:])
            }
        }
        let job = try #require(try listed(nil).first)
        #expect(job.id == key.name && job.state == .queued && job.startedAt == nil && job.reason != nil, "\(job)")
        try expectEqual(listed(.queued).map(\.id), [key.name])
        try expectEqual(listed(.running).map(\.id), [placed.name])
    }

    @Test func `the lines of a job say what rotation cut off, and its name leads to its id`() async throws {
        var ground = try Ground()
        let key = try ground.start("ex", task: "t1", host: 2)
        let filter = LogFilter(service: nil, task: nil, tail: nil, since: nil, follow: false)
        let selection = LogSelection(key, filter, isJob: true)
        let (tasks, problem) = try await ground.state.read { view in
            (try view.tasks(app: key), try Apps.unknownApp(ObjectKey(name: "ex"), in: view))
        }
        expectEqual(problem.hint?.contains(key.name), true)
        let sources = LocalLogs.sources(selection.choices(among: tasks), selection) { _ in
            AsyncThrowingStream { output in
                output.yield(TaskLogBatch([], keptSince: Timestamp(milliseconds: 1_000)))
                output.finish()
            }
        }
        let source = try #require(sources.first)
        var notices: [String] = []
        for try await lines in source.open() { notices += lines.compactMap(\.notice) }
        #expect(notices.count == 1 && notices.first?.contains("rotation") == true, "\(notices)")
    }
}
