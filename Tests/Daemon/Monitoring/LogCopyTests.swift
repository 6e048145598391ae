// SPDX-License-Identifier: Apache-2.0
import ContainerRuntime
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Logs
@testable import TaskLogs

/// The last words of nodes that are away.
@Suite struct LogCopyTests {
    private static func node(_ id: String, _ liveness: NodeRow.Liveness = .ready) -> NodeRow {
        var row = NodeRow(
            id: NodeID(id), name: "node-\(id)", member: UInt64(id.utf8.last ?? 1), address: "127.0.0.1",
            subnet: IPv4Subnet("10.210.\(id.utf8.last ?? 1).0/24") ?? AddressRanges.standard.containers,
            cpuMillis: 2000, memoryBytes: 1 << 30, version: BuildInfo.version)
        row.liveness = liveness
        return row
    }

    @Test func `the next node that is not down keeps copies, and all agree on who that is`() {
        let nodes = [Self.node("c"), Self.node("a"), Self.node("d", .down), Self.node("b"), Self.node("e", .suspect)]
        func keepers(_ id: String) -> String {
            LogNeighbour.keepers(of: NodeID(id), among: nodes).map(\.id.raw).joined()
        }
        expectEqual(keepers("a"), "bce")
        expectEqual(keepers("c"), "eab")
        expectEqual(keepers("d"), "eab", "it is down")
        expectEqual(keepers("e"), "abc")
        expectEqual(keepers("bb"), "cea", "it has left")
        #expect(LogNeighbour.keepers(of: "a", among: [Self.node("a")]).isEmpty)
    }

    @Test func `of many tasks those are copied that run, then those that ended last`() {
        let tasks = (0..<400).map { number in
            LoggedTask(
                id: TaskID("t\(number)"), app: ObjectKey(name: "web"), service: "web",
                endedAt: number % 4 == 0 ? nil : Timestamp(milliseconds: Int64(number)))
        }
        let chosen = LogCopying.choice(tasks)
        expectEqual(chosen.count, 256)
        expectEqual(Set(chosen).count, 256)
        #expect(chosen.contains("t0") && chosen.contains("t399") && !chosen.contains("t1"))
    }

    /// Commands as a cluster of two nodes has them.
    private struct Ground {
        let state: StateMachine
        private var index: UInt64 = 0

        init() throws {
            state = try StateMachine(path: nil)
            for id in ["a", "b"] { try apply(.putNode(LogCopyTests.node(id))) }
            try apply(.raiseLevel(RaiseLevel(level: .newest)))
        }

        mutating func apply(_ change: Change) throws {
            index += 1
            let command = Command(at: Timestamp(milliseconds: Int64(index) * 1_000), change: change)
            let applied = try state.apply([.init(index: index, term: 1, command: command)])
            if case .refused(let problem) = applied.results.first?.outcome { throw problem }
        }

        /// With one task, on the first node.
        mutating func deploy(_ name: String, task: TaskID) throws {
            let key = ObjectKey(name: name)
            let service = ServiceSpec(name: name, image: "web:1", imageDigest: "sha256:1")
            try apply(.putApp(PutApp(spec: AppSpec(key: key, services: [service]))))
            guard let generation = try state.read({ try $0.services(app: name) }).first?.generation else {
                throw TestFailure("\(name) has no service")
            }
            let address = LogCopyTests.node("a").subnet[Int(index)]
            let new = NewTask(id: task, app: key, service: name, generation: generation, node: "a", address: address)
            try apply(.assignTasks(AssignTasks(tasks: [new])))
        }
    }

    @Test func `what a node that is away wrote last is read at its neighbour, and goes with the task`() async throws {
        try await withTemporaryDirectory("copies") { directory in
            var ground = try Ground()
            try ground.deploy("web", task: "kweb")
            _ = try directory.subdirectory("logs/kweb")
            let lines = ["one", "two"].map { "2026-03-01T12:30:10.250000000Z stdout F \($0)\n" }.joined()
            try directory.write(lines, to: "logs/kweb/0.log")
            let own = TaskLogStore(directory: directory.file("logs"))
            let news = await own.news(of: [(task: "kweb", mark: nil)], bytesMax: 1_000, bytesWanted: 1_000).news
            let call = try JSON.decode(LogCopyCall.self, from: try JSON.encode(LogCopyCall(news)))

            let copies = LogCopies(dataDirectory: directory.path)
            try await expectEqual(copies.take(call, from: "a"), [])
            let state = ground.state, selection = LogSelection(targets: [.init(app: "web")], showsEnded: true)
            let found = try await copies.read(selection, of: "a", state)
            expectEqual(found.until, Timestamp("2026-03-01T12:30:10.250Z"))
            var texts: [String] = []
            for try await lines in found.lines { texts += lines.map { "\($0.name) \($0.text)" } }
            #expect(texts.count == 2 && texts.last?.hasSuffix(" two") == true, "\(texts)")
            await #expect(throws: Problem.self) { _ = try await copies.read(selection, of: "b", state) }

            try await copies.clear(state, own: "b")
            _ = try await copies.read(selection, of: "a", state)
            let end = TaskReport(task: "kweb", status: TaskStatus(state: .failed))
            try ground.apply(.recordTasks(RecordTasks(reports: [end])))
            try ground.apply(.removeTasks(RemoveTasks(tasks: ["kweb"])))
            try await copies.clear(state, own: "b")
            #expect(await TaskLogStore(directory: directory.file("log-copies/a")).tasks().isEmpty)
        }
    }

    @Test func `a copy that is not whole is refused, and one without its beginning is asked for anew`() async throws {
        try await withTemporaryDirectory("copies") { directory in
            _ = try directory.subdirectory("logs/t")
            let line = "2026-03-01T12:30:10.250000000Z stdout F x\n"
            try directory.write(line, to: "logs/t/0.log")
            let own = TaskLogStore(directory: directory.file("logs"))
            let news = await own.news(of: [(task: "t", mark: nil)], bytesMax: 1_000, bytesWanted: 1_000).news
            let copies = LogCopies(dataDirectory: directory.path)
            var call = LogCopyCall(news)
            call.parts[0].isBeginning = false
            try await expectEqual(copies.take(call, from: "a"), ["t"])
            for bytes in [line.utf8.count - 1, -1, .max] as [Int] {
                call.parts[0].bytes = bytes
                expectEqual(call.additions, nil, "\(bytes)")
            }
        }
    }
}
