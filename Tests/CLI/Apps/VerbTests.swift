// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import CommandSupport
@testable import RootCommand

struct VerbTests {
    @Test(arguments: [
        ["web", "5"], ["web=5"], ["web", "--replicas", "5"], ["--name", "web", "--replicas", "5"],
        ["--name", "web", "5"],
    ])
    func `scale takes the number in every form`(words: [String]) async throws {
        let daemon = FakeDaemon().on("POST /v1/apps/web/scale", .ok(Sample.app(desired: 5), status: 202))
            .on("GET /v1/apps/web", .ok(Sample.app(ready: 3, desired: 5)), .ok(Sample.app(ready: 5, desired: 5)))
        let result = await hivemind(["app", "scale"] + words, daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        let scaling = daemon.requests.first { $0.method == "POST" }
        expectEqual(scaling?.body, .bytes(Array(#"{"replicas":5}"#.utf8)))
        #expect(result.out.contains("5 of 5 ready"))
    }

    @Test(arguments: [["web/api", "5"], ["web/api=5"], ["web", "5", "--service", "api"]])
    func `scale takes one service of an app as restart does`(words: [String]) async throws {
        let daemon = FakeDaemon().on("POST /v1/apps/web/scale", .ok(Sample.app(desired: 5), status: 202))
            .on("GET /v1/apps/web", .ok(Sample.app(ready: 5, desired: 5)))
        let result = await hivemind(["app", "scale"] + words, daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        guard case .bytes(let body)? = daemon.requests.first(where: { $0.method == "POST" })?.body else {
            Issue.record("nothing was asked for")
            return
        }
        try expectEqual(JSON.decode(ScaleRequest.self, from: Data(body)), ScaleRequest(service: "api", replicas: 5))
        await expectEqual(hivemind("app", "scale", "web/api", "5", "--service", "db", daemon: daemon).status, 2)
    }

    @Test func `restart waits for its rollout`() async {
        let daemon = DeployTests.daemon(Sample.rollout(.running), Sample.rollout(.succeeded), isNew: false)
            .on("POST /v1/apps/web/restart", .ok(Sample.app(), status: 202, operation: "op1"))
        await expectEqual(hivemind("app", "restart", "web", daemon: daemon).status, 0)
        expectEqual(daemon.log.filter { $0 == "GET /v1/operations/op1" }.count, 2)
    }

    @Test func `delete waits until the app is not found`() async throws {
        let daemon = FakeDaemon().on("DELETE /v1/apps/web", APIReply(status: 202, body: []))
            .on(
                "GET /v1/apps/web", .ok(Sample.app(status: .deleting, ready: 1)),
                .problem(Problem(.notFound, "app `web` does not exist"))
            )
            .on(
                "GET /v1/volumes",
                .ok(
                    Sample.list(
                        VolumeView(
                            name: "data", namespace: "default", driver: "local", node: "alpha", path: "/v",
                            sizeBytes: 0, usedBytes: nil, usedBy: ["web"], createdAt: Sample.start))))
        let result = await hivemind("app", "delete", "web", "--yes", daemon: daemon)
        try expectGolden(result.transcript, "output/app_delete.txt")
        expectEqual(daemon.log.count, 4)
    }

    @Test func `what replicas leave behind is named when they go, and with their app`() async {
        func volume(_ name: String, usedBy: [String] = []) -> VolumeView {
            VolumeView(
                name: name, namespace: "default", driver: "local", node: "alpha", path: "/v", sizeBytes: 0,
                usedBytes: nil, usedBy: usedBy, createdAt: Sample.start)
        }
        let one = ServiceSpec(
            name: "web", image: "x", mounts: [MountSpec(source: .volume("data-{replica}"), target: "/data")])
        let volumes = Sample.list(
            volume("data-1", usedBy: ["web"]), volume("data-10"), volume("data-2"), volume("data-02"), volume("data"),
            volume("other-3"))
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(volumes))
            .on("GET /v1/apps/web", .ok(Sample.app(of: one)))
            .on("POST /v1/apps/web/scale", .ok(Sample.app(of: one), status: 202))
        let scaled = await hivemind("app", "scale", "web", "1", daemon: daemon)
        #expect(scaled.status == 0 && scaled.err.contains("volumes data-2, data-10 are kept"), "\(scaled)")
        let going = FakeDaemon().on("GET /v1/volumes", .ok(volumes)).on("DELETE /v1/apps/web", .empty)
            .on("GET /v1/apps/web", .ok(Sample.app(of: one)), .problem(Problem(.notFound, "app `web` does not exist")))
        let deleted = await hivemind("app", "delete", "web", "--yes", daemon: going)
        #expect(deleted.err.contains("data is kept in volumes data-1, data-2, data-10"), "\(deleted)")
    }

    @Test(arguments: [
        ("ps -aq", "ps -a -o name"), ("ps web -q", "ps web -o name"),
        ("ps -qf name=web", "ps -o name -f name=web"), ("image ls --quiet", "image ls -o name"),
        ("rm -f web", "rm --yes web"), ("volume rm data --force", "volume rm data --yes"),
        ("system prune -af", "system prune -a --yes"), ("rm web", nil), ("restart -f web", nil), ("ps -f x", nil),
        ("logs web -q", nil), ("exec web -- rm -f ps -q", nil),
    ])
    func `Docker's short words for lists and ends are understood`(words: String, meaning: String?) {
        let translated = DockerFlags.translated(words.split(separator: " ").map { String($0) })
        expectEqual(translated?.joined(separator: " "), meaning)
    }

    @Test func `flags of Docker work where a verb has none of that name`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?all=true", .ok(Sample.list(Sample.task("t1"))))
        let ids = await hivemind("ps", "-aq", daemon: daemon)
        #expect(ids.status == 0 && ids.out == "t1\n", "\(ids)")
        let strange = await hivemind("ps", "-qz", daemon: daemon)
        #expect(strange.status == 2 && strange.err.contains("-qz"), "\(strange)")
    }

    @Test func `a command line that is wrong takes no authority away`() async {
        let daemon = FakeDaemon()
        let result = await hivemind("route", "acme", "--off", "--dns-wait", "3s", daemon: daemon)
        #expect(result.status == 2 && daemon.log.isEmpty, "\(result)")
    }

    @Test func `delete asks on a terminal and takes no for an answer`() async {
        let app = APIReply.ok(Sample.app(status: .running, ready: 1))
        let daemon = FakeDaemon().on("DELETE /v1/apps/web", APIReply(status: 202, body: []))
            .on("GET /v1/apps/web", app, app, app, app, .problem(Problem(.notFound, "app `web` does not exist")))
        for answer in ["", "n", "maybe"] {
            let result = await hivemind(
                "app", "rm", "web", daemon: daemon, options: .init(isTTY: true, answers: [answer]))
            expectEqual(result.status, 1)
            #expect(result.err.contains("delete app `web`? [y/N]"))
        }
        #expect(!daemon.log.contains("DELETE /v1/apps/web"))
        let result = await hivemind("app", "rm", "web", daemon: daemon, options: .init(isTTY: true, answers: ["y"]))
        expectEqual(result.status, 0)
        let absent = await hivemind("app", "rm", "web", daemon: daemon, options: .init(isTTY: true))
        #expect(absent.status == 6 && !absent.err.contains("[y/N]"), "nobody is asked about what does not exist")
    }

    @Test func `what may be old is said to be, and data stays data`() async {
        var reply = APIReply.ok(ItemList<TaskView>(items: [], index: 1))
        reply.headers["hivemind-leaderless-milliseconds"] = "12345"
        let result = await hivemind("ps", "-o", "json", daemon: FakeDaemon().on("GET /v1/tasks", reply))
        #expect(result.status == 0 && result.err.contains("has had no leader for 12 s"), "\(result)")
        #expect(!result.out.contains("leader"))
    }

    @Test func `tasks of an unknown app are an error, not an empty list`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks?app=nope", .ok(ItemList<TaskView>(items: [], index: 1)))
            .on("GET /v1/apps/nope?consistency=local", .problem(Problem(.notFound, "app `nope` does not exist")))
        await expectEqual(hivemind("ps", "nope", daemon: daemon).status, 6)
    }

    @Test func `replicas no node takes are listed with the reason`() async {
        let unplaced = TaskListView.Unplaced(
            app: "web", namespace: "default", service: "web", count: 2,
            reason: Reason(.memoryShort, "node `alpha`: lacks memory", hint: "add a node"))
        let daemon = FakeDaemon()
            .on(
                "GET /v1/tasks", .ok(TaskListView(items: [Sample.task("kaaaaaaaaaaa")], unplaced: [unplaced], index: 1))
            )
            .on("GET /v1/tasks?app=web", .ok(TaskListView(items: [], unplaced: [unplaced], index: 1)))
        let terminal = FakeTerminal.Options(isTTY: true)
        let all = await hivemind("ps", daemon: daemon, options: terminal)
        for shown in [all, await hivemind("ps", "web", daemon: daemon, options: terminal)] {
            let line = shown.out.split(separator: "\n").suffix(2).joined()
            for text in ["2 not placed", "pending", "node `alpha`: lacks"] {
                #expect(line.contains(text), "\(shown)")
            }
            #expect(shown.err.contains("hivemind why app web"), "\(shown)")
        }
    }

    @Test func `log lines are prefixed once there are several tasks`() async {
        func line(_ task: TaskID, _ text: String) -> AppLogLine {
            AppLogLine(task: task, service: "web", at: FakeTerminal.now, stream: .stdout, text: text)
        }
        let lines = [line("kaaaaaaaaaaa", "one"), line("kbbbbbbbbbbb", "two")]
        let tasks = APIReply.ok(Sample.list(Sample.task("kaaaaaaaaaaa"), Sample.task("kbbbbbbbbbbb")))
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web&all=true", tasks)
            .on("GET /v1/apps/web/logs?tail=2&since=2026-03-01T12%3A20%3A05.000Z", .lines(lines))
            .on("GET /v1/apps/web/logs?follow=true&task=ka", .lines([lines[0]]))
            .on("GET /v1/apps/web/logs", .lines([lines[0]]))
        let all = await hivemind("app", "logs", "web", "--tail", "2", "--since", "10m", "--timestamps", daemon: daemon)
        expectEqual(
            all.out,
            """
            kaaaaaaaaaaa | 2026-03-01T12:30:05.000Z one
            kbbbbbbbbbbb | 2026-03-01T12:30:05.000Z two

            """)
        let one = await hivemind("app", "logs", "web", "-f", "--task", "ka", daemon: daemon)
        expectEqual(one.out, "one\n")
        expectEqual(one.status, 0)
        expectEqual(daemon.requests.last?.timeout, nil)
        let json = await hivemind("app", "logs", "web", "-o", "json", daemon: daemon)
        expectEqual((try? JSON.decode(AppLogLine.self, from: Data(json.out.utf8))), lines[0])
    }

    @Test func `logs that are followed go on after the daemon has started again`() async {
        func line(_ text: String, after milliseconds: Int64) -> AppLogLine {
            AppLogLine(
                task: "kaaaaaaaaaaa", service: "web", at: FakeTerminal.now + milliseconds, stream: .stdout, text: text)
        }
        let lines = [line("one", after: 0), line("two", after: 1), line("two", after: 1), line("three", after: 1)]
        let again = "GET /v1/apps/web/logs?follow=true&since=2026-03-01T12%3A30%3A00.001Z"
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web&all=true", .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/apps/web/logs?follow=true&tail=9", .lines(Array(lines.dropLast())))
            .fail(again, CLIError(.connection, "nobody listens"))
            .on(again, .lines(lines + [line("four", after: 2)]))
        let shown = await hivemind("app", "logs", "web", "-f", "--tail", "9", daemon: daemon)
        #expect(shown.out == "one\ntwo\ntwo\nthree\nfour\n" && shown.status == 0, "\(shown)")
    }

    @Test(arguments: [1, 3])
    func `followed logs report an outage only if reconnecting fails`(failures: Int) async {
        let line = AppLogLine(task: "kaaaaaaaaaaa", service: "web", at: FakeTerminal.now, stream: .stdout, text: "hi")
        let logs = "GET /v1/apps/web/logs?"
        let daemon = FakeDaemon().on("GET /v1/tasks?", .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on(logs, .lines([line]))
        for _ in 0..<failures { daemon.fail(logs, CLIError(.connection, "lost the connection")) }
        daemon.on(logs, .problem(Problem(.unauthenticated, "the token was revoked")))
        let shown = await hivemind("app", "logs", "web", "-f", daemon: daemon)
        let isOutage: Bool = failures > 1
        #expect(shown.status == 4 && shown.err.contains("was revoked"), "\(shown)")
        expectEqual(shown.err.contains("is not responding"), isOutage, "\(shown)")
    }

    @Test func `logs of what has ended are not followed for ever`() async {
        let line = AppLogLine(task: "kaaaaaaaaaaa", service: "web", at: FakeTerminal.now, stream: .stdout, text: "bye")
        let daemon = FakeDaemon().on("GET /v1/tasks?", .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/apps/web/logs?", .lines([line]))
        let shown = await hivemind("app", "logs", "web", "-f", daemon: daemon)
        #expect(shown.out == "bye\n" && shown.status == 0, "\(shown)")
    }

    @Test func `a schedule is not replaced by accident, and why takes an app alone`() async throws {
        let daemon = FakeDaemon().on("GET /v1/crons/dump", .ok(["name": "dump"]))
        let create = ["cron", "create", "dump", "--schedule", "@daily", "--image", "x"]
        let refused = await hivemind(create, daemon: daemon)
        expectEqual(refused.status, 7)
        #expect(refused.err.contains("--replace"))
        expectEqual(daemon.log, ["GET /v1/crons/dump"])
        _ = await hivemind(create + ["--replace"], daemon: daemon)
        #expect(daemon.log.contains("PUT /v1/crons/dump"))
        _ = await hivemind("why", "web", daemon: daemon)
        #expect(daemon.log.contains("GET /v1/why/app/web"))
        #expect(await hivemind("why", "node", daemon: daemon).err.contains("missing node name"))
    }

    @Test func `a notice among log lines is no data`() async {
        let notice = AppLogLine(notice: "node `beta` does not answer", at: FakeTerminal.now)
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web&all=true", .ok(ItemList<TaskView>(items: [], index: 1)))
            .on("GET /v1/apps/web/logs", .lines([notice]))
        let shown = await hivemind("app", "logs", "web", daemon: daemon)
        expectEqual(shown.out, "")
        #expect(shown.err.contains("note: node `beta` does not answer"))
    }

    @Test func `the doctor ends with 1 when a way is not healthy`() async {
        func view(_ finding: PathFinding, _ reason: Reason?) -> NetworkDoctorView {
            NetworkDoctorView(
                paths: [NetworkDoctorView.Path(from: "a", to: "b", finding: finding, reason: reason)], silent: [])
        }
        let path = "GET /v1/network/doctor"
        let well = await hivemind("network", "doctor", daemon: FakeDaemon().on(path, .ok(view(.healthy, nil))))
        expectEqual(well.status, 0)
        #expect(well.out.contains("healthy"))
        let reason = Reason(.networkFailed, "no way", hint: "allow UDP port 4789")
        let ill = await hivemind("network", "doctor", daemon: FakeDaemon().on(path, .ok(view(.blockedUDP, reason))))
        #expect(ill.status == 1 && ill.out.contains("blocked_udp") && ill.err.contains("allow UDP port 4789"))
    }

    @Test func `logs of an unknown app end with 6`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/no/logs", .problem(Problem(.notFound, "app `no` does not exist")))
            .on("GET /v1/tasks?app=no&all=true", .ok(ItemList<TaskView>(items: [], index: 1)))
        await expectEqual(hivemind("app", "logs", "no", daemon: daemon).status, 6)
    }

    @Test func `a config comes from a value, a file or standard input, with its condition`() async {
        let path = "PUT /v1/configs/c"
        let daemon = FakeDaemon().on(path, .ok(Sample.config))
        let options = FakeTerminal.Options(files: ["f": "of file"], input: "of input")
        _ = await hivemind("config", "set", "c", "of value", daemon: daemon, options: options)
        _ = await hivemind("config", "set", "c", "--file", "f", "--if-version", "7", daemon: daemon, options: options)
        _ = await hivemind("config", "set", "c", "-", "--create-only", daemon: daemon, options: options)
        _ = await hivemind("config", "set", "c", daemon: daemon, options: options)
        _ = await hivemind("config", "set", "--name", "c", "of name", daemon: daemon, options: options)
        let bodies = daemon.requests.map(\.body)
        expectEqual(
            bodies,
            ["of value", "of file", "of input", "of input", "of name"].map {
                .bytes(Array(#"{"data":"\#($0)"}"#.utf8))
            })
        expectEqual(daemon.requests[1].headers["If-Match"], "\"7\"")
        expectEqual(daemon.requests[2].headers["If-None-Match"], "*")
    }

    @Test func `a config that apps have is there when they run with it, and 8 says that they do not`() async {
        let bad = Sample.rollout(.rolledBack, reason: Reason(.crashLoop, "it keeps ending"))
        func daemon(_ rollout: RolloutView) -> FakeDaemon {
            var (app, other) = (Sample.app("web", rollout: rollout), Sample.app("db"))
            app.rollout?.id = "deploy-43-web"
            other.rollout = app.rollout
            let operation = OperationView(
                id: "deploy-43-web", kind: "deploy", app: "web", namespace: "default", rollout: rollout)
            return FakeDaemon().on("PUT /v1/configs/c", .ok(Sample.config, operation: "deploy-43-web"))
                .on("GET /v1/apps", .ok(Sample.list(app, other))).on("GET /v1/apps/web", .ok(app))
                .on("GET /v1/operations/deploy-43-web", .ok(operation))
                .on("GET /v1/tasks?", .ok(ItemList<TaskView>(items: [], index: 1)))
        }
        let failed = await hivemind("config", "set", "c", "x", daemon: daemon(bad))
        expectEqual(failed.status, 8, "\(failed)")
        let quick = daemon(bad)
        await expectEqual(hivemind("config", "set", "c", "x", "--no-wait", daemon: quick).status, 0)
        expectEqual(quick.log, ["PUT /v1/configs/c"])
        let good = await hivemind("config", "set", "c", "x", daemon: daemon(Sample.rollout(.succeeded)))
        #expect(good.status == 0 && good.out == "config `c` updated (version ID 43)\n", "\(good)")
    }

    @Test func `a config is emptied by who says so, not by an input that is closed`() async {
        let daemon = FakeDaemon().on("PUT /v1/configs/c", .ok(Sample.config))
        let refused = await hivemind("config", "set", "c", daemon: daemon)
        #expect(refused.status == 2 && refused.err.contains("standard input is empty"), "\(refused)")
        #expect(daemon.log.isEmpty)
        for words in [["c", ""], ["--name", "c", ""], ["c", "-"], ["c", "--file", "empty"]] {
            let result = await hivemind(
                ["config", "set"] + words, daemon: daemon, options: .init(files: ["empty": ""]))
            expectEqual(result.status, 0, "\(words): \(result)")
        }
        expectEqual(daemon.requests.map(\.body), Array(repeating: .bytes(Array(#"{"data":""}"#.utf8)), count: 4))
    }

    @Test func `an archive is streamed from its file`() async {
        let daemon = FakeDaemon().on("POST /v1/images/import", .ok(Sample.list(Sample.image)))
        await expectEqual(hivemind("image", "import", "app.tar", daemon: daemon).status, 0)
        expectEqual(daemon.requests.first?.body, .file("app.tar"))
    }

    @Test func `a pull shows each layer, and works with a daemon that does not say how far it is`() async {
        let pull = PullProgress(
            image: "nginx",
            layers: [
                PullProgress.Layer(digest: "sha256:0123456789abcdef", receivedBytes: 1 << 20, sizeBytes: 1 << 20),
                PullProgress.Layer(digest: "sha256:fedcba9876543210", receivedBytes: 3 << 19, sizeBytes: 3 << 20),
            ])
        expectEqual(
            PullWatch.lines(pull).map(\.text), ["  0123456789ab  1 MiB, complete", "  fedcba987654  1.5 of 3 MiB"])
        let daemon = FakeDaemon().on("POST /v1/images/pull", .ok(Sample.image))
        let result = await hivemind("image", "pull", "nginx", daemon: daemon, options: .init(isTTY: true))
        #expect(result.status == 0 && result.out.contains("nginx"), "\(result)")
    }

    @Test func `a list of images says whose they are, where the daemon does`() async {
        var image = Sample.image
        image.node = "alpha"
        let result = await hivemind("image", "ls", daemon: FakeDaemon().on("GET /v1/images?", .ok(Sample.list(image))))
        let lines = result.out.split(separator: "\n")
        #expect(lines.first?.hasSuffix("NODE") == true && lines.last?.hasSuffix("alpha") == true, "\(result)")
    }

    @Test func `this program's version is known without a daemon`() async {
        let daemon = FakeDaemon().fail(
            "GET /version", CLIError(.connection, "the daemon does not run", hint: "start it"))
        let table = await hivemind("version", daemon: daemon)
        expectEqual(table.status, 0)
        #expect(table.out.contains(BuildInfo.version))
        await expectEqual(hivemind("version", "-o", "json", daemon: daemon).status, 3)
    }

    @Test func `suggested commands reach the same objects`() async {
        let daemon = FakeDaemon().on("PUT /v1/volumes/data?namespace=blue", .ok(Sample.volume))
        let result = await hivemind("volume", "create", "data", "--namespace", "blue", "--socket", "/s", daemon: daemon)
        #expect(result.err.contains("hivemind volume info data --namespace blue --socket /s"))
        expectEqual(result.out, "volume `data` already exists\n")
    }

    @Test func `lists are drawn again and again on a terminal`() async {
        let daemon = FakeDaemon().on("GET /v1/tasks", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
        let drawn = await hivemind("ps", "--watch", daemon: daemon, options: .init(isTTY: true, isInterrupted: true))
        expectEqual(drawn.status, 0, "\(drawn)")
    }
}
