// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import Console

struct StatsTests {
    private static func task(
        _ id: String, app: String = "web", replica: Int? = 1, node: String = "alpha", cpu: Double = 12.34
    ) -> TaskStatsView {
        let usage = TaskUsage(
            task: TaskID(id), cpuPercent: cpu, memoryBytes: 60 << 20, memoryLimitBytes: 64 << 20, memoryPeakBytes: nil,
            networkReceivedBytes: 2048, networkSentBytes: 100, diskReadBytes: 0, diskWrittenBytes: 4096, processes: 3,
            threads: 9)
        return TaskStatsView(usage, app: ObjectKey(name: app), service: app, replica: replica, node: node)
    }

    private static let all = NodesList(
        items: [task("t2", replica: 2, node: "beta", cpu: 100.01), task("t1"), task("t3", app: "db", replica: nil)],
        index: 7, silent: [SilentNode(node: "gamma", why: "it is down")])

    @Test func `one table names tasks as targets do, and nodes that are missing`() async {
        let daemon = FakeDaemon().on("GET /v1/stats", .ok(Self.all))
        let result = await hivemind("stats", "--no-stream", daemon: daemon)
        let lines = result.out.split(separator: "\n")
        #expect(result.status == 0 && lines.count == 4, "\(result)")
        #expect(lines[1].hasPrefix("t3     alpha"), "\(result.out)")
        #expect(
            lines[2].contains("web.1") && lines[2].contains("12.3  60 MiB  64 MiB   93.8     3   2 KiB"),
            "\(result.out)")
        #expect(lines[3].contains("web.2") && lines[3].contains("beta"))
        #expect(result.err.contains("cannot get statistics from node `gamma`: it is down"))
    }

    @Test func `programs get the answer as it came, with a null where nothing is known`() async throws {
        let daemon = FakeDaemon().on("GET /v1/stats", .ok(Self.all))
        let result = await hivemind("stats", "--no-stream", "-o", "json", daemon: daemon)
        #expect(result.out.contains("\"memory_peak_bytes\": null") && result.out.contains("\"cpu_percent\": 12.34"))
        try expectEqual(JSON.decode(NodesList<TaskStatsView>.self, from: Data(result.out.utf8)), Self.all)
    }

    @Test func `what apps and nodes use is summed up`() async throws {
        let daemon = FakeDaemon().on("GET /v1/stats", .ok(Self.all))
        let apps = await hivemind("stats", "--no-stream", "--by", "app", "-o", "json", daemon: daemon)
        let sums = try JSON.decode(NodesList<UsageSum>.self, from: Data(apps.out.utf8)).items
        expectEqual(sums.map(\.app), ["db", "web"])
        expectEqual(sums.map(\.tasks), [1, 2])
        #expect(sums[1].cpuPercent == 112.35 && sums[1].memoryBytes == 120 << 20 && sums[1].processes == 6)
        let nodes = await hivemind("stats", "--no-stream", "--by", "node", daemon: daemon)
        #expect(nodes.out.contains("alpha      2   24.7  120 MiB"), "\(nodes.out)")
    }

    @Test func `a target is an app, a service, a replica or a task`() async {
        var second = Sample.task("t2")
        second.replica = 2
        var first = Sample.task("t1")
        first.replica = 1
        let tasks = TaskListView(items: [first, second], index: 7)
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(tasks)).on("GET /v1/stats?app=web", .ok(Self.all))
            .on("GET /v1/stats?task=t2", .ok(Self.all)).on("GET /v1/stats?task=t1%2Ct2", .ok(Self.all))
        await expectEqual(hivemind("stats", "web", "--no-stream", daemon: daemon).status, 0)
        expectEqual(daemon.log.last, "GET /v1/stats?app=web")
        await expectEqual(hivemind("stats", "web.2", "--no-stream", daemon: daemon).status, 0)
        expectEqual(daemon.log.last, "GET /v1/stats?task=t2")
        await expectEqual(hivemind("stats", "web/web", "web.1", "--no-stream", daemon: daemon).status, 0)
        expectEqual(daemon.log.last, "GET /v1/stats?task=t1%2Ct2")
        let wrong = await hivemind("stats", "web.3", "--no-stream", daemon: daemon)
        #expect(wrong.status == 6 && wrong.err.contains("web.1"), "\(wrong)")
    }

    @Test func `tables follow one another in a pipe and one place on a terminal, until Ctrl-C`() async throws {
        let daemon = FakeDaemon().on(
            "GET /v1/stats", .ok(Self.all), .ok(Self.all), .problem(Problem(.forbidden, "the token has expired")))
        let piped = await hivemind("stats", "-o", "json", daemon: daemon)
        #expect(piped.status == 5 && piped.out.split(separator: "\n").count == 2, "\(piped)")
        for line in piped.out.split(separator: "\n") {
            try expectEqual(JSON.decode(NodesList<TaskStatsView>.self, from: Data(line.utf8)), Self.all)
        }
        let other = FakeDaemon().on(
            "GET /v1/stats", .ok(Self.all), .ok(Self.all), .problem(Problem(.forbidden, "the token has expired")))
        let drawn = await hivemind("stats", daemon: other, options: .init(isTTY: true))
        // Four lines and the node that is missing.
        expectEqual(drawn.out.split(separator: "\u{1B}[5A").count, 2, "\(drawn.out)")
        let forever = FakeDaemon().on("GET /v1/stats", .ok(Self.all))
        await expectEqual(hivemind("stats", daemon: forever, options: .init(isInterrupted: true)).status, 0)
    }

    @Test func `more lines than the window has are counted`() {
        let fake = FakeTerminal()
        var terminal = fake.terminal(FakeDaemon(), .init(isTTY: true))
        terminal.windowSize = { (columns: 40, rows: 5) }
        var table = LiveTable(terminal: terminal)
        table.draw((1...10).map { "line \($0)" })
        let text = fake.result(0).out
        #expect(text.contains("line 3") && !text.contains("line 4") && text.contains("and 7 more"), "\(text)")
    }

    @Test func `top lists the processes of one task, with the columns that are asked for`() async {
        let process = TaskProcess(
            pid: 4711, containerPid: 1, parentPid: 4700, user: "web", state: "S", cpuMilliseconds: 4_512_340,
            memoryBytes: 3 << 20, threads: 2, startedAt: Sample.start, command: "nginx: \u{1B}[31mmaster")
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(TaskListView(items: [Sample.task("t1")], index: 7)))
            .on("GET /v1/tasks/t1/processes", .ok(ItemList(items: [process], index: 7)))
        let usual = await hivemind("top", "web", daemon: daemon)
        #expect(
            usual.status == 0 && usual.out.contains("4711       1  web   75:12.34   3 MiB  nginx: ?[31mmaster"),
            "\(usual)")
        let chosen = await hivemind("top", "web", "user,pid", "cmd", daemon: daemon)
        expectEqual(chosen.out, "USER   PID  COMMAND\nweb   4711  nginx: ?[31mmaster\n", "\(chosen)")
        let wrong = await hivemind("top", "web", "tty", daemon: daemon)
        #expect(wrong.status == 2 && wrong.err.contains("unknown column `tty`") && wrong.err.contains("rss"))
    }
}
