// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import CommandSupport
@testable import Console

/// Verbs people have in their fingers: pausing, attaching, images that go out, one service of several.
struct DailyVerbTests {
    private static func typed(_ pieces: [[UInt8]]) -> (rest: [UInt8], isLeaving: Bool) {
        var keys = DetachKeys(), rest: [UInt8] = []
        for piece in pieces {
            let (more, isLeaving) = keys.take(piece)
            rest += more
            if isLeaving { return (rest, true) }
        }
        return (rest, false)
    }

    @Test func `the keys for leaving are found however they come, and all others are the program's`() {
        for pieces: [[UInt8]] in [[[1, 16, 17]], [[1, 16], [17, 5]], [[1], [16], [17]]] {
            #expect(Self.typed(pieces) == ([1], true), "\(pieces)")
        }
        #expect(Self.typed([[16, 16, 17]]) == ([16], true))
        #expect(Self.typed([[16], [1], [17, 16, 2]]) == ([16, 1, 17, 16, 2], false))
    }

    private func task(_ state: String, pid: Int32? = 7) -> TaskView {
        var task = Sample.task("t1")
        (task.state, task.pid) = (state, pid)
        return task
    }

    @Test func `what runs is paused, and what is paused goes on`() {
        let all = [task("running"), task("paused"), task("pausing"), task("restarting", pid: nil)]
        expectEqual(TaskPause.meant(all, isPausing: true).map(\.state), ["running", "paused", "pausing"])
        expectEqual(TaskPause.meant(all, isPausing: false).map(\.state), ["paused", "pausing"])
    }

    @Test func `pause waits until the container is frozen, and says whose it is`() async {
        let id = task("running").id.raw
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(TaskListView(items: [task("running")], index: 1)))
            .on("POST /v1/tasks/\(id)/pause", .ok(task("pausing")))
            .on("GET /v1/tasks/\(id)?consistency=local", .ok(task("pausing")), .ok(task("paused")))
        let result = await hivemind("pause", "web", daemon: daemon)
        #expect(result.status == 0 && result.out.hasSuffix("is paused\n"), "\(result)")
        let none = await hivemind("unpause", "web", daemon: daemon)
        #expect(none.status == 7 && none.err.contains("no container of `web` is paused"), "\(none)")
    }

    @Test func `a service is named in either way, and in one way only`() throws {
        func parts(_ names: [String], _ service: String? = nil) throws -> [ServiceLife.Part]? {
            try ServiceChoice.parse(service.map { ["--service", $0] } ?? []).parts(names)
        }
        try expectEqual(parts(["web", "db"]), nil)
        let db = ServiceLife.Part(app: "shop", service: "db")
        try expectEqual(parts(["shop/db"]), [db])
        try expectEqual(parts(["shop", "shop/db"], "db"), [db])
        for names in [["shop/"], ["/db"], ["a/b/c"]] {
            #expect(throws: CLIError.self) { try parts(names) }
        }
        #expect(throws: CLIError.self) { try parts(["shop/web"], "db") }
    }

    @Test func `restart of one service asks for that one alone`() async {
        let daemon = FakeDaemon().on("POST /v1/apps/shop/restart?service=db", .ok(Sample.app("shop"), status: 202))
        let result = await hivemind("restart", "shop/db", "--no-wait", daemon: daemon)
        #expect(result.status == 0 && daemon.log == ["POST /v1/apps/shop/restart?service=db"], "\(result)")
    }

    @Test func `rm -v takes the volumes that images asked for, and no others`() async {
        let volumes = ["mine", "web-data", "web-files"].map { name in
            var volume = VolumeView(
                name: name, namespace: "default", driver: "local", node: "alpha", path: "/v", sizeBytes: 0,
                usedBytes: nil, usedBy: ["web"], createdAt: Sample.start)
            volume.anonymous = name == "web-data" ? true : nil
            return volume
        }
        let spec = ServiceSpec(
            name: "web", image: "x",
            mounts: [
                MountSpec(source: .volume("web-files"), target: "/files"),
                MountSpec(source: .volume("web-data"), target: "/data"),
                MountSpec(source: .volume("mine"), target: "/x"),
            ])
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(ItemList(items: volumes, index: 1)))
            .on("GET /v1/apps/web", .ok(Sample.app(of: spec)), .problem(Problem(.notFound, "no app")))
            .on("DELETE /v1/apps/web", APIReply(status: 202, body: [])).on("DELETE /v1/volumes/web-data", .empty)
        let result = await hivemind("rm", "-fv", "web", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("data is kept in volumes mine, web-files"), "\(result)")
        #expect(result.err.contains("`web-files` is kept, because it is not known to have been created for the image"))
        expectEqual(daemon.log.filter { $0.hasPrefix("DELETE /v1/volumes") }, ["DELETE /v1/volumes/web-data"])
    }

    @Test func `several volumes and images go at once, and what stays says why`() async {
        let daemon = FakeDaemon().on("DELETE /v1/volumes/a", .empty)
            .on("DELETE /v1/volumes/b", .problem(Problem(.volumeInUse, "volume `b` is used by app `web`")))
            .on("DELETE /v1/volumes/c", .empty).on("DELETE /v1/images?", .empty)
        let result = await hivemind("volume", "rm", "-f", "a", "b", "c", daemon: daemon)
        #expect(result.status == 7 && result.err.contains("`b` is used by"), "\(result)")
        expectEqual(result.out, "volume `a` deleted\nvolume `c` deleted\n")
        let images = await hivemind("rmi", "x:1", "y:2", daemon: daemon)
        #expect(images.status == 0 && images.out.split(separator: "\n").count == 2, "\(images)")
    }

    @Test(arguments: [
        (["stop", "-t", "5s", "web"], "--stop-timeout"), (["inspect", "-f", "{{if .Name}}", "web"], "-o json"),
        (["network", "create", "back"], "network policy"), (["events", "--filter", "image=nginx"], "type=task"),
    ])
    func `flags that are elsewhere here are led to`(words: [String], hint: String) async {
        let result = await hivemind(words)
        #expect(result.status == 2 && result.err.contains(hint), "\(result)")
    }

    @Test func `rename says how long the old name leads to the app, and what its services are called`() async {
        let several = Sample.app(of: ServiceSpec(name: "db", image: "x"), ServiceSpec(name: "web", image: "x"))
        let daemon = FakeDaemon().on("POST /v1/apps/web/rename", .ok(Sample.app("shop")), .ok(several))
        let result = await hivemind("rename", "web", "shop", daemon: daemon)
        #expect(result.status == 0 && result.out == "app `web` renamed to `shop`\n", "\(result)")
        #expect(
            result.err.contains("until the app's next release") && !result.err.contains("DNS names of its services"))
        let more = await hivemind("app", "rename", "web", "shop", daemon: daemon)
        #expect(more.err.contains("`db.shop`, `web.shop`"), "\(more)")
    }

    @Test func `a volume gets another name, and its apps are named that say the old one`() async {
        let view = VolumeView(
            name: "notes", namespace: "default", driver: "local", node: "n1", path: "/v", sizeBytes: 0, usedBytes: nil,
            usedBy: ["web"], createdAt: Timestamp(milliseconds: 0))
        let daemon = FakeDaemon().on("POST /v1/volumes/data/rename", .ok(view))
        let result = await hivemind("volume", "rename", "data", "notes", daemon: daemon)
        #expect(result.status == 0 && result.out == "volume `data` renamed to `notes`\n", "\(result)")
        #expect(result.err.contains("`data` with `notes` in the files that you use to deploy `web`"), "\(result)")
        await expectEqual(hivemind("volume", "rename", "data").status, 2)
    }

    @Test func `status says that it is asked from inside a container, and as what`() async {
        let own = IdentityView(kind: "task", name: "web", token: "t1", role: "viewer", namespace: "shop")
        let daemon = FakeDaemon().on("GET /v1/status", .ok(Sample.status)).on("GET /v1/whoami", .ok(own))
        var options = FakeTerminal.Options()
        options.environment["HIVEMIND_TOKEN_FILE"] = "/run/secrets/hivemind-token"
        let inside = await hivemind(["status"], daemon: daemon, options: options)
        #expect(inside.out.contains("a container of `web`, viewer of namespace shop"), "\(inside)")
        #expect(await !hivemind("status", daemon: daemon).out.contains("inside"))
    }

    @Test func `the token of a container is read anew for each request`() async throws {
        let folder = try TemporaryDirectory("cli")
        defer { folder.remove() }
        let file = try folder.write("hmt_one\n", to: "token")
        let identity = try #require(IdentityFile { $0 == "HIVEMIND_TOKEN_FILE" ? file : nil })
        expectEqual(identity.token, "hmt_one")
        try folder.write("hmt_two", to: "token")
        expectEqual(identity.token, "hmt_two")
        let server = try UnixServer(path: folder.file("d.sock"), answer: "HTTP/1.1 204 No Content\r\n\r\n")
        _ = try await SocketTransport(socket: server.path, identity: identity).send(
            APIRequest(method: "GET", path: "/v1/apps"))
        #expect(server.finish().contains("Authorization: Bearer hmt_two\r\n"))
    }

    @Test func `an archive goes to standard output or a new file, never to a terminal or over another file`()
        async throws
    {
        let directory = try TemporaryDirectory("save")
        defer { directory.remove() }
        let daemon = FakeDaemon().on(
            "GET /v1/images/archive?name=web%3A1%2Cdb", APIReply(status: 200, body: Array("a tar stream".utf8)))
        let file = directory.path + "/web.tar"
        await expectEqual(hivemind("image", "save", "web:1", "db", "-o", file, daemon: daemon).status, 0)
        try expectEqual(String(contentsOf: URL(filePath: file), encoding: .utf8), "a tar stream")
        let again = await hivemind("image", "save", "web:1", "db", "-o", file, daemon: daemon)
        #expect(again.status == 7 && again.err.contains("--force"), "\(again)")
        let absent = directory.path + "/absent.tar"
        await expectEqual(hivemind("image", "save", "none", "-o", absent, daemon: daemon).status, 6)
        #expect(!FileManager.default.fileExists(atPath: absent))
    }

    @Test func `history shows the last step first, and what was sent is told of a push`() async {
        let steps = ["ADD files", "CMD serve"].map {
            ImageDetails.Step(createdAt: nil, createdBy: $0, comment: nil, sizeBytes: 1024)
        }
        let image = ImageDetails(
            name: "web:1", digest: "sha256:1", configDigest: "sha256:2", platform: "linux/amd64", sizeBytes: 2048,
            command: ["serve", "a b"], layers: ["x"], history: steps)
        let daemon = FakeDaemon().on("GET /v1/images/details?name=web%3A1", .ok(image))
            .on(
                "POST /v1/images/push",
                .ok(PushedImage(name: "r/web:1", digest: "sha256:1", sentBytes: 512, sizeBytes: 1024)))
        let lines = await hivemind("image", "history", "web:1", daemon: daemon).out.split(separator: "\n")
        #expect(lines.count == 3 && lines[1].hasSuffix("CMD serve") && lines[2].hasSuffix("ADD files"), "\(lines)")
        let inspected = await hivemind("image", "inspect", "web:1", daemon: daemon)
        #expect(inspected.out.contains(#"serve "a b""#), "\(inspected)")
        let pushed = await hivemind("image", "push", "web:1", "r/web:1", daemon: daemon)
        #expect(pushed.status == 0 && pushed.out.contains("r/web:1"), "\(pushed)")
    }

    @Test func `a test of who is told says what was answered`() async {
        let daemon = FakeDaemon().on(
            "POST /v1/notify/team/test", .ok(NotifyTestView(name: "team", host: "h", status: 204, milliseconds: 12)))
        let result = await hivemind("notify", "test", "team", daemon: daemon)
        expectEqual(result.out, "`team` at h accepted the test message: status 204 after 12 ms\n", "\(result)")
    }

    @Test func `mail is told of alerts by a server whose password is no argument`() async throws {
        let view = NotifyTargetView(
            name: "ops", kind: .mail, host: "smtp.example.com", createdAt: Timestamp(milliseconds: 0))
        let words = [
            "notify", "add", "mail", "ops", "--to", "ops@example.com", "--from", "h@example.com", "--smtp",
            "smtp.example.com:465", "--user", "hive",
        ]
        func sent(_ options: FakeTerminal.Options, _ more: [String] = []) async throws -> MailTarget? {
            let daemon = FakeDaemon().on("PUT /v1/notify/ops", .ok(view))
            let result = await hivemind(words + more, daemon: daemon, options: options)
            #expect(result.status == 0 && !(result.out + result.err).contains("sesame"), "\(result)")
            guard case .bytes(let bytes)? = daemon.requests.first?.body else { return nil }
            return try JSON.decode(NotifyRequest.self, from: Data(bytes)).mail
        }
        let typed = try await sent(.init(isTTY: true, secret: "open sesame"))
        expectEqual(typed?.password?.text, "open sesame")
        expectEqual(typed?.encryption, .tls)
        expectEqual(typed?.port, 465)
        try await expectEqual(sent(.init(input: "open sesame\n")), typed)
        try await expectEqual(sent(.init(files: ["/key": "open sesame\n"]), ["--password-file", "/key"]), typed)
        for wrong in [Array(words.dropLast(4)), ["notify", "add", "slack", "https://a", "--to", "a@example.com"]] {
            await expectEqual(hivemind(wrong).status, 2, "\(wrong)")
        }
    }

    @Test func `who is told hears of alerts, of jobs or of both`() async throws {
        func sent(_ words: [String]) async throws -> [NotifyTopic]? {
            let view = NotifyTargetView(
                name: "webhook", kind: .webhook, host: "ci.example", createdAt: Timestamp(milliseconds: 0),
                events: [.jobs])
            let daemon = FakeDaemon().on("PUT /v1/notify/webhook", .ok(view))
            let result = await hivemind(["notify", "add", "webhook", "https://ci.example"] + words, daemon: daemon)
            expectEqual(result.out, "notification target `webhook` at ci.example added for jobs\n", "\(result)")
            guard case .bytes(let bytes)? = daemon.requests.first?.body else { return nil }
            return try JSON.decode(NotifyRequest.self, from: Data(bytes)).events
        }
        try await expectEqual(sent([]), nil)
        try await expectEqual(sent(["--events", "jobs"]), [.jobs])
        try await expectEqual(sent(["--events", "alerts,jobs"]), [.alerts, .jobs])
        for wrong in ["job", "", "alerts,all"] {
            await expectEqual(
                hivemind("notify", "add", "webhook", "https://a", "--events", wrong).status, 2, "\(wrong)")
        }
    }

    @Test func `rules of alerts are listed with what they say, and switched by name`() async throws {
        let view = AlertRuleView(.nodeDown, enabled: false)
        let daemon = FakeDaemon().on("GET /v1/alert-rules", .ok(ItemList(items: [view], index: 1)))
            .on("PUT /v1/alert-rules/node_down", .ok(view))
        let list = await hivemind("alert", "rule", "ls", daemon: daemon)
        for word in ["node_down", "off", "a node is not responding"] { #expect(list.out.contains(word), "\(list)") }
        let off = await hivemind("alert", "rule", "set", "--off", "node_down", daemon: daemon)
        expectEqual(off.out, "alert rule `node_down` disabled\n", "\(off)")
        guard case .bytes(let bytes)? = daemon.requests.last?.body else {
            Issue.record("nothing was sent")
            return
        }
        try expectEqual(JSON.decode(AlertRuleRequest.self, from: Data(bytes)).enabled, false)
    }

    @Test func `log targets are listed with how far each node is`() async throws {
        var progress = LogTargetProgress(node: "a")
        (progress.sentLines, progress.lagMilliseconds, progress.lostLines) = (1234, 90_000, 7)
        progress.error = "`logs.example.com` does not answer in time"
        let target = LogTargetView(
            name: "loki", kind: .lokiTLS, host: "logs.example.com", apps: ["web"], namespaces: [],
            createdAt: Timestamp(milliseconds: 0), nodes: [progress])
        let daemon = FakeDaemon().on("GET /v1/log-targets", .ok(ItemList(items: [target], index: 1)))
            .on("PUT /v1/log-targets/loki", .ok(target))
            .on(
                "POST /v1/log-targets/loki/test",
                .ok(
                    NodesList(
                        items: [
                            LogTargetTrial(node: "a", milliseconds: 5),
                            LogTargetTrial(node: "b", milliseconds: 9, error: "no"),
                        ],
                        index: 1)))
        let list = await hivemind("log-target", "ls", daemon: daemon)
        #expect(list.out.contains("loki+https") && list.out.contains("1234") && list.out.contains("90s"), "\(list)")
        #expect(list.err.contains("does not answer in time"))
        let added = await hivemind(
            "log-target", "create", "loki", "--to", "-", "--headers-file", "/token", "--app", "web", daemon: daemon,
            options: .init(files: ["/token": "Authorization: Bearer x\n\n"], input: "loki+https://logs.example.com\n"))
        expectEqual(added.status, 0, "\(added)")
        guard case .bytes(let bytes)? = daemon.requests.last?.body else { throw CLIError(.general, "no body") }
        let request = try JSON.decode(LogTargetRequest.self, from: Data(bytes))
        expectEqual(request.url.text, "loki+https://logs.example.com")
        expectEqual(request.apps, ["web"])
        expectEqual(request.headers?.map(\.text), ["Authorization: Bearer x"])
        expectEqual(request.namespaces, nil)
        let tried = await hivemind("log-target", "test", "loki", daemon: daemon)
        #expect(tried.status == 1 && tried.out.contains("accepted") && tried.err.contains("1 of 2"), "\(tried)")
    }

    @Test func `a flag that run does not know is not taken for an image`() async {
        let result = await hivemind("run", "-d", "-P", "nginx")
        #expect(result.status == 2 && result.err.contains("--port"), "\(result)")
    }

    @Test func `tasks that ended while others went on are left out of metrics unless asked for`() {
        func series(_ task: String, until last: Double) -> MetricsRangeView.Series {
            .init(labels: ["task": task], points: [[last - 10, 1], [last, 1]])
        }
        let view = MetricsRangeView(series: [series("old", until: 1_000), series("new", until: 2_000)], step: 10)
        expectEqual(view.present.series.map { $0.labels["task"] }, ["new"])
        expectEqual(MetricsRangeView(series: [series("old", until: 1_000)], step: 10).present.series.count, 1)
    }
}
