// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import CommandSupport
@testable import Console
@testable import Parse
@testable import RootCommand

/// What people of Docker and kubectl type without a thought.
struct FamiliarWordTests {
    private static func task(_ id: String, _ replica: Int, state: String = "running") -> TaskView {
        var task = Sample.task(id, state: state)
        task.replica = replica
        return task
    }

    private static let tasks = FakeDaemon()
        .on("GET /v1/tasks", .ok(TaskListView(items: [task("k1", 1), task("k2", 2, state: "failed")], index: 5)))
        .on("GET /v1/images?", .ok(Sample.list(Sample.image)))
        .on("GET /v1/volumes", .ok(Sample.list(Sample.volume)))
        .on("GET /v1/apps", .ok(Sample.list(Sample.app())))
        .on("GET /v1/nodes", .ok(Sample.list(Sample.node)))

    private func run(_ line: String, _ template: String, _ daemon: FakeDaemon? = nil) async -> RunResult {
        await hivemind(line.split(separator: " ").map(String.init) + [template], daemon: daemon ?? Self.tasks)
    }

    // MARK: - Templates

    @Test(arguments: [
        ("ps --format", "{{.Names}}", "web.1\nweb.2\n"),
        ("ps --format", "{{.ID}}: {{ .State }} {{.Image}}", "k1: running nginx:1.27\nk2: failed nginx:1.27\n"),
        ("ps --format", #"{{.Names}}\t{{.Status}}"#, "web.1\tUp 4h\nweb.2\tExited (127)\n"),
        ("ps --format", #"table {{.Names}}\t{{.State}}"#, "NAMES  STATE\nweb.1  running\nweb.2  failed\n"),
        ("ps --format", "{{json .Names}}", "\"web.1\"\n\"web.2\"\n"),
        ("images --format", "{{.Repository}}:{{.Tag}} {{.Size}}", "nginx:1.27 68 MiB\n"),
        (
            "volume ls --format", "{{.Name}} {{.Driver}} {{.Mountpoint}}",
            "data local /var/lib/hivemind/volumes/default/data\n"
        ),
        ("app ls --format", "{{.Name}} {{.Ports}}", "web 0.0.0.0:8080->80/tcp, 0.0.0.0:5353->53/udp\n"),
        ("node ls --format", "{{.Name}} {{.Labels}} {{.address}}", "alpha zone=a 192.0.2.10\n"),
        ("app ls -o", "{{.Name}}", "web\n"),
    ])
    func `lists take templates of docker`(line: String, template: String, expected: String) async {
        let result = await run(line, template)
        #expect(result.status == 0 && result.out == expected && result.err.isEmpty, "\(result)")
    }

    @Test func `format takes names of formats, too`() async {
        #expect(await run("ps --format", "json").out.hasPrefix("{"))
        #expect(await run("ps --format", "table").out.hasPrefix("ID"))
        #expect(await hivemind("ps", "--format=json", daemon: Self.tasks).out.hasPrefix("{"))
    }

    @Test func `a field that there is not is named, and so is what is no template`() async {
        let field = await run("ps --format", "{{.Color}}")
        #expect(field.status == 2 && field.err.contains("`Color`") && field.err.contains("Names"), "\(field)")
        let path = await run("ps --format", "{{.State.Color}}")
        #expect(path.status == 2 && path.err.contains("`State.Color`"), "\(path)")
        for (template, named) in [("{{.Names", "`}}`"), ("{{if .Names}}x{{end}}", "`if .Names`"), ("{{end}}", "range")]
        {
            let result = await run("ps --format", template)
            #expect(result.status == 2 && result.err.contains(named), "\(result)")
        }
        await expectEqual(run("ps --format", "pretty").status, 2)
    }

    @Test func `inspect takes the templates that scripts have`() async {
        var one = Self.task("kaaaaaaaaaaa", 1)
        one.health = .healthy
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app())).on("GET /v1/tasks/kaaaaaaaaaaa", .ok(one))
        let ways = [
            ("web", "{{.State.Running}}", "true\n"), ("kaaaaaaaaaaa", "{{.State.Health.Status}}", "healthy\n"),
            ("kaaaaaaaaaaa", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", "10.210.0.2\n"),
            ("kaaaaaaaaaaa", "{{.Config.Image}} {{.State.Pid}}", "nginx:1.27 4711\n"),
        ]
        for (name, template, expected) in ways {
            let result = await hivemind("inspect", "-f", template, name, daemon: daemon)
            #expect(result.status == 0 && result.out == expected, "\(template): \(result)")
        }
    }

    @Test func `stats takes a template`() async {
        let usage = TaskUsage(
            task: "k1", cpuPercent: 12.34, memoryBytes: 60 << 20, memoryLimitBytes: 64 << 20, memoryPeakBytes: nil,
            networkReceivedBytes: 0, networkSentBytes: 0, diskReadBytes: 0, diskWrittenBytes: 0, processes: 3,
            threads: 9)
        let view = TaskStatsView(usage, app: ObjectKey(name: "web"), service: "web", replica: 1, node: "alpha")
        let daemon = FakeDaemon().on("GET /v1/stats", .ok(NodesList(items: [view], index: 7)))
        let result = await run("stats --no-stream --format", "{{.Name}} {{.CPUPerc}} {{.MemUsage}}", daemon)
        expectEqual(result.out, "web.1 12.3% 60 MiB / 64 MiB\n", "\(result)")
    }

    // MARK: - Namespaces and ends

    @Test(arguments: ["ps -n shop", "-n shop ps", "--namespace shop ps", "ps -n shop --json"])
    func `a namespace is named as with kubectl`(line: String) async {
        let daemon = FakeDaemon().on("GET /v1/tasks?namespace=shop", .ok(TaskListView(items: [], index: 5)))
        let result = await hivemind(line.split(separator: " ").map(String.init), daemon: daemon)
        #expect(result.status == 0 && daemon.log == ["GET /v1/tasks?namespace=shop"], "\(line): \(result)")
    }

    @Test(arguments: [
        ("ps -n shop", "ps --namespace shop"), ("logs -n shop web", "logs --namespace shop web"),
        ("logs -n 5 --json web", "logs -n 5 --output json web"), ("logs -n all --json", "logs -n all --output json"),
        ("ps -n 5", nil), ("ps --format json", "ps --output json"), ("inspect -f x web", "inspect --output x web"),
        ("image save a --json", nil), ("exec web -- ls -n shop --json", nil),
        ("image import - a --json", "image import - a --output json"),
    ])
    func `flags are put into our words where they mean something`(words: String, meaning: String?) {
        let translated = DockerFlags.translated(words.split(separator: " ").map { String($0) })
        expectEqual(translated?.joined(separator: " "), meaning)
    }

    @Test func `exec takes the namespace before and behind the target`() {
        func order(_ line: String) -> String? {
            let arguments = line.split(separator: " ").map(String.init)
            return CommandWords.inOrder(Array(arguments.dropFirst()), arguments)?.joined(separator: " ")
        }
        expectEqual(order("exec -n shop web -- ls"), "--namespace shop web -- ls")
        expectEqual(order("exec web -n shop -- ls"), "-n shop web -- ls")
        expectEqual(order("exec web -- head -n 5"), nil)
        expectEqual(order("exec web head -n 5"), nil)
        expectEqual(order("exec -- -x"), nil)
    }

    @Test(arguments: ["stop", "restart"])
    func `the time to end is taken, and said to be the app's own`(verb: String) async {
        for flag in [["-t", "5"], ["--time=5"], ["--timeout", "5"]] {
            let daemon = FakeDaemon().on("POST /v1/apps/web/\(verb)", .ok(Sample.app(), status: 202))
            let result = await hivemind([verb] + flag + ["web", "--no-wait"], daemon: daemon)
            #expect(result.status == 0 && result.err.contains("--stop-timeout 5s"), "\(result)")
            expectEqual(daemon.log.last, "POST /v1/apps/web/\(verb)")
        }
    }

    // MARK: - Several names, and other words

    @Test func `several things go at once, and the first that cannot says how it ends`() async {
        let daemon = FakeDaemon().on("DELETE /v1/secrets/a", .empty)
            .on("DELETE /v1/secrets/b", .problem(Problem(.conflict, "secret `b` is used by app `web`")))
            .on("DELETE /v1/secrets/c", .problem(Problem(.notFound, "secret `c` does not exist")))
            .on("DELETE /v1/secrets/d", .empty).on("DELETE /v1/configs/a", .empty).on("DELETE /v1/configs/b", .empty)
        let result = await hivemind("secret", "rm", "-f", "a", "b", "c", "d", daemon: daemon)
        #expect(result.status == 7 && result.err.contains("`b` is used") && result.err.contains("`c`"), "\(result)")
        expectEqual(result.out, "secret `a` deleted\nsecret `d` deleted\n")
        await expectEqual(hivemind("config", "remove", "a", "b", "--yes", daemon: daemon).status, 0)
        let none = FakeDaemon().fail("DELETE /v1/secrets/a", CLIError(.connection, "the daemon does not run"))
        await expectEqual(hivemind("secret", "rm", "--yes", "a", "b", daemon: none).status, 3)
        expectEqual(none.log.count, 1)
    }

    @Test func `several things are looked at, also behind one that is not there`() async {
        let daemon = FakeDaemon().on("GET /v1/volumes/data", .ok(Sample.volume))
        let result = await hivemind("volume", "inspect", "gone", "data", "-o", "name", daemon: daemon)
        #expect(result.status == 6 && result.out == "data\n", "\(result)")
        let all = await hivemind("inspect", "gone", "data", "-o", "name", daemon: daemon)
        #expect(all.status == 6 && all.out == "data\n", "\(all)")
    }

    @Test func `all nodes take no more tasks before the first is waited for`() async {
        let daemon = FakeDaemon().on("PATCH /v1/nodes/a", .ok(Sample.node)).on("PATCH /v1/nodes/b", .ok(Sample.node))
            .on("GET /v1/tasks", .ok(ItemList<TaskView>(items: [], index: 1)))
        let result = await hivemind("node", "drain", "a", "b", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        expectEqual(daemon.log.prefix(2), ["PATCH /v1/nodes/a", "PATCH /v1/nodes/b"])
    }

    @Test(arguments: [
        ("secret remove db", "secret rm db"), ("image delete a", nil), ("network show x", "network info x"),
        ("remove web", "rm web"), ("delete pod web", nil), ("network remove x", nil),
    ])
    func `other words for verbs are understood`(words: String, meaning: String?) {
        let renamed = UsageError.renamed(words.split(separator: " ").map(String.init), root: Hivemind.self)
        expectEqual(renamed?.joined(separator: " "), meaning)
    }

    @Test func `every list can be watched`() {
        var still: [String] = []
        for (path, type) in HelpTests.commands(Hivemind.self, ["hivemind"]) where path.last == "ls" {
            let help = Hivemind.helpMessage(for: type, columns: 100)
            if !help.contains("-w, --watch") { still.append(path.dropFirst().joined(separator: " ")) }
        }
        #expect(still.isEmpty, "\(still)")
    }

    // MARK: - Logs, events and volumes

    @Test func `logs of nobody are those of all apps`() async {
        let line = AppLogLine(task: "k1", service: "web", at: FakeTerminal.now, stream: .stdout, text: "a")
        let daemon = FakeDaemon().on("GET /v1/tasks", .ok(TaskListView(items: [Self.task("k1", 1)], index: 5)))
            .on("GET /v1/logs", .lines([line]))
        let result = await hivemind("logs", daemon: daemon)
        #expect(result.status == 0 && result.out.hasSuffix("| a\n"), "\(result)")
        #expect(await hivemind("logs", "--json", daemon: daemon).out.hasPrefix("{"))
    }

    @Test func `events begin with what was, of the kinds and apps that are asked for`() async {
        func item(_ kind: String, _ name: String, _ what: String, minutes: Int64) -> TimelineView {
            TimelineView(
                at: FakeTerminal.now + -60_000 * minutes, kind: kind, namespace: "default", name: name, app: "web",
                actor: kind == "app" ? "anna" : nil, what: what, detail: nil, times: 1, index: 50)
        }
        let past = Sample.list(item("task", "k1", "exited", minutes: 1), item("app", "web", "scale", minutes: 5))
        let daemon = FakeDaemon()
            .on("GET /v1/timeline?app=web&since=2026-03-01T12%3A20%3A05.000Z&limit=5000", .ok(past))
            .on(
                "GET /v1/events?after=57",
                EventsTests.stream(
                    ("58", Sample.event(58, "app", "shop")), ("59", Sample.event(59, "app", "web", .deleted)))
            )
            .on("GET /v1/events?after=59", .problem(EventsTests.gone))
        let result = await hivemind("events", "--since", "10m", "--filter", "app=web", daemon: daemon)
        let lines = result.out.split(separator: "\n")
        expectEqual(lines.count, 3, "\(result)")
        expectEqual(lines.first, "2026-03-01T12:25:05.000Z  scale  app web by anna")
        expectEqual(lines.last?.hasPrefix("59"), true)

        let ended = FakeDaemon().on("GET /v1/timeline?", .ok(past))
        let words = ["events", "--since", "10m", "--until", "1m", "--filter", "type=container", "-o", "name"]
        let short = await hivemind(words, daemon: ended)
        #expect(short.status == 0 && short.out == "task/k1\n" && ended.log.count == 1, "\(short)")
        await expectEqual(hivemind("events", "--since", "10m", "--after", "5").status, 2)
        await expectEqual(hivemind("events", "--filter", "image=nginx").status, 2)
    }

    @Test func `volume usage shows sizes, of one that is named alone`() async {
        var other = Sample.volume
        other.name = "logs"
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(Sample.list(Sample.volume, other)))
            .on("GET /v1/volumes/data?namespace=default", .ok(Sample.volume))
            .on("GET /v1/volumes/logs?namespace=default", .ok(other))
        let all = await hivemind("volume", "usage", daemon: daemon)
        #expect(all.out.contains("1.5 GiB") && all.out.split(separator: "\n").count == 3, "\(all)")
        let one = await hivemind("volume", "usage", "logs", daemon: daemon)
        #expect(one.out.contains("1.5 GiB") && !one.out.contains("data"), "\(one)")
        await expectEqual(hivemind("volume", "usage", "none", daemon: daemon).status, 6)
    }

    // MARK: - Completion

    @Test func `the shell is told names of every kind`() async {
        struct Named: Codable, Hashable {
            var id: String?
            var name: String?
            var namespace: String?
            var domain: String?
            var path: String?
        }
        func list(_ named: Named) -> APIReply { .ok(ItemList(items: [named], index: 1)) }
        let daemon = FakeDaemon().on("GET /v1/routes", list(Named(domain: "a.example", path: "/api")))
            .on("GET /v1/quotas", list(Named(namespace: "team"))).on("GET /v1/alerts", list(Named(id: "node_down/a")))
            .on("GET /v1/tokens", list(Named(id: "t1"))).on("GET /v1/cluster/tokens", list(Named(id: "j1")))
            .on("GET /v1/weights", list(Named(name: "qwen"))).on("GET /v1/apps", list(Named(name: "web")))
            .on("GET /v1/network-policies", list(Named(name: "db"))).on("GET /v1/images?", list(Named(name: "nginx:1")))
            .on("GET /v1/external-services", list(Named(name: "pay"))).on("GET /v1/services", list(Named(name: "api")))
        let lines = [
            ("route check", "a.example/api"), ("quota info", "team"), ("alert ack", "node_down/a"),
            ("auth token revoke", "t1"), ("cluster token revoke", "j1"), ("model uninstall", "qwen"),
            ("image push", "nginx:1"),
            ("network policy rm", "db"), ("rollout pause", "web"), ("context use", "local"),
            ("service rm", "pay"), ("service info", "api"),
        ]
        await Terminal.$current.withValue(FakeTerminal().terminal(daemon, .init())) {
            for (line, name) in lines {
                let words = ["hivemind"] + line.split(separator: " ").map(String.init)
                await expectEqual(completeNames(words: words, index: words.count, prefix: ""), [name], "\(line)")
            }
            let all = await completeAnything(words: ["hivemind", "inspect"], index: 2, prefix: "")
            expectEqual(all, ["web", "nginx:1"])
        }
    }
}
