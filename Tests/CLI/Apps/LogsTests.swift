// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import Console

@Suite struct LogsTests {
    private static func task(_ id: String, _ replica: Int) -> TaskView {
        var task = Sample.task(id)
        task.replica = replica
        return task
    }

    private static func line(_ text: String, replica: Int = 1, bytes: String? = nil) -> AppLogLine {
        var line = AppLogLine(
            task: TaskID("k\(replica)"), service: "web", at: FakeTerminal.now, stream: .stdout, text: text)
        (line.app, line.namespace, line.replica, line.bytes) = ("web", "default", replica, bytes)
        return line
    }

    private static let one = APIReply.ok(Sample.list(task("k1", 1)))
    private static let two = APIReply.ok(Sample.list(task("k2", 2), task("k1", 1)))

    @Test func `lines of several tasks begin with their replica, in its colour`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", Self.two)
            .on("GET /v1/logs?target=web", .lines([Self.line("b", replica: 2), Self.line("a")]))
        await expectEqual(hivemind("logs", "web", daemon: daemon).out, "web.2 | b\nweb.1 | a\n")
        let colored = await hivemind("logs", "web", daemon: daemon, options: .init(isTTY: true))
        expectEqual(colored.out, "\u{1B}[33mweb.2 |\u{1B}[0m b\n\u{1B}[36mweb.1 |\u{1B}[0m a\n")
    }

    @Test func `names with a kind, as of kubectl, mean the app, unless there is one called like the kind`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", Self.one)
            .on("GET /v1/logs?target=web", .lines([Self.line("a")]))
        for word in ["deployment/web", "deployment.apps/web", "deploy/web", "svc/web", "service/web", "pod/web"] {
            let result = await hivemind("logs", word, daemon: daemon)
            expectEqual(result.out, "a\n", "\(word): \(result)")
        }
        var own = Self.task("k1", 1)
        own.app = "svc"
        var said = Self.line("its own")
        said.app = "svc"
        let service = FakeDaemon().on("GET /v1/apps/svc", .ok(Sample.app("svc")))
            .on("GET /v1/tasks?app=svc", .ok(Sample.list(own))).on("GET /v1/logs?", .lines([said]))
        await expectEqual(hivemind("logs", "svc/web", daemon: service).out, "its own\n")
        expectEqual(service.log.last?.contains("target=svc"), true, "\(service.log)")
        let life = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app()))
            .on("POST /v1/apps/web/restart", .ok(Sample.app(), status: 202))
        let result = await hivemind("restart", "deployment/web", "--no-wait", daemon: life)
        #expect(result.status == 0 && life.log.contains("POST /v1/apps/web/restart"), "\(result)")
    }

    @Test func `the node that has the lines chooses them`() async throws {
        let path =
            "GET /v1/logs?tail=5&since=2026-03-01T12%3A20%3A05.000Z&until=2026-03-01T12%3A29%3A05.000Z"
            + "&target=web.1&grep=a%7Cb&previous=true"
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web&all=true", Self.one).on(path, .lines([Self.line("a")]))
        let words = ["logs", "web.1", "--tail", "5", "--since", "10m", "--until", "1m", "--grep", "a|b", "--previous"]
        let shown = await hivemind(words + ["-o", "json"], daemon: daemon)
        try expectEqual(JSON.decode(AppLogLine.self, from: Data(shown.out.utf8)), Self.line("a"), "\(shown)")
    }

    @Test func `a task is found by its id, all apps by --all`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?app=k1", .ok(ItemList<TaskView>(items: [], index: 1)))
            .on("GET /v1/tasks/k1", .ok(Self.task("k1", 1))).on("GET /v1/tasks", Self.one)
            .on("GET /v1/logs?task=k1", .lines([Self.line("a")])).on("GET /v1/logs", .lines([Self.line("a")]))
        await expectEqual(hivemind("logs", "k1", daemon: daemon).out, "a\n")
        await expectEqual(hivemind("logs", "--all", daemon: daemon).out, "web.1 | a\n")
    }

    @Test func `what there is to know about the lines is on standard error in every format`() async {
        let notice = AppLogLine(notice: "lines before were cut off", at: FakeTerminal.now)
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", Self.one)
            .on("GET /v1/logs?target=web", .lines([notice, Self.line("a")]))
        for format in ["table", "json"] {
            let shown = await hivemind("logs", "web", "-o", format, daemon: daemon)
            expectEqual(shown.err, "note: lines before were cut off\n")
            expectEqual(shown.out.split(separator: "\n").count, 1)
        }
    }

    @Test func `binary data is exact in a pipe and harmless on a terminal`() async {
        let line = Self.line("x\0\u{1B}[2J\u{FFFD}", bytes: "eAAbWzJK/w==")
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", Self.one)
            .on("GET /v1/logs?target=web", .lines([line, Self.line("x\0\u{1B}[2J")]))
        // What captures the output makes text of it.
        await expectEqual(hivemind("logs", "web", daemon: daemon).out, "x\0\u{1B}[2J\u{FFFD}\nx\0\u{1B}[2J\n")
        let shown = await hivemind("logs", "web", daemon: daemon, options: .init(isTTY: true))
        expectEqual(shown.out, "x??[2J\u{FFFD}\nx??[2J\n")
    }

    @Test func `colours of an app end with its line, and go where none are wanted`() {
        let text = "\u{1B}[1;31mred\u{1B}[K\ttext\r"
        expectEqual(text.onTerminal(usesColor: true), "\u{1B}[1;31mred?[K\ttext\u{1B}[0m")
        expectEqual(text.onTerminal(usesColor: false), "red?[K\ttext")
        expectEqual("10%\r20% \u{85} é".onTerminal(usesColor: true), "10% 20% ? é")
    }

    @Test(arguments: [
        ["logs", "web", "--all"], ["logs", "web", "-f", "--until", "1m"],
        ["logs", "web", "-f", "--previous"],
        ["logs", "web", "--tail", "-1"], ["logs", "web", "--grep", "("], ["logs", "web", "--until", "soon"],
        ["logs", "web.x"],
    ])
    func `what cannot be meant is refused before the daemon is asked`(words: [String]) async {
        let daemon = FakeDaemon()
        let result = await hivemind(words, daemon: daemon)
        #expect(result.status == 2 && result.err.contains("\nhint: ") && daemon.requests.isEmpty, "\(result)")
    }

    @Test func `an app that is stopped shows what it wrote`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(ItemList<TaskView>(items: [], index: 1)))
            .on("GET /v1/tasks?app=web&all=true", Self.one).on("GET /v1/apps/web", .ok(Sample.app()))
            .on("GET /v1/logs?target=web", .lines([Self.line("last words")]))
        let result = await hivemind("logs", "web", "--tail", "all", daemon: daemon)
        #expect(result.status == 0 && result.out == "last words\n", "\(result)")
    }
}
