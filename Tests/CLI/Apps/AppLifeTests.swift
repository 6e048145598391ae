// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import AppCommands
@testable import RootCommand

/// Verbs of the life of an app, and their short forms.
struct AppLifeTests {
    private func stopped(_ name: String = "web", ending: Bool = false) -> AppView {
        let reason = ending ? Reason(.waiting, "2 tasks are still stopping") : nil
        return Sample.app(name, status: .stopped, ready: 0, reason: reason)
    }

    @Test(arguments: [["app", "stop"], ["stop"]])
    func `stop takes several apps and waits until the tasks of all have ended`(verb: [String]) async {
        let daemon = FakeDaemon().on("POST /v1/apps/web/stop", .ok(stopped(ending: true), status: 202))
            .on("POST /v1/apps/db/stop", .ok(stopped("db", ending: true), status: 202))
            .on("GET /v1/apps/web", .ok(Sample.app()), .ok(stopped(ending: true)), .ok(stopped()))
            .on("GET /v1/apps/db", .ok(stopped("db")))
        let result = await hivemind(verb + ["web", "db"], daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        expectEqual(result.out, "app `web` is stopped\napp `db` is stopped\n")
        #expect(result.err.contains("hivemind app start web db"))
        let orders = daemon.log.drop { $0.hasPrefix("GET") }.prefix(2)
        expectEqual(orders, ["POST /v1/apps/web/stop", "POST /v1/apps/db/stop"], "both end at once")
    }

    @Test func `what leaves nothing behind is stopped when it is gone`() async {
        var app = stopped("box", ending: true)
        RunRemoval.label(&app.services[0].spec)
        let daemon = FakeDaemon().on("POST /v1/apps/box/stop", .ok(app, status: 202))
            .on("GET /v1/apps/box", .ok(app), .problem(Problem(.notFound, "no app `box`")))
        let result = await hivemind("stop", "box", daemon: daemon)
        #expect(result.status == 0 && result.out == "app `box` is stopped\n", "\(result)")
    }

    @Test func `start follows a rollout where there is one, and waits for the replicas where there is none`() async {
        let rolled = DeployTests.daemon(Sample.rollout(.running), Sample.rollout(.rolledBack), isNew: false)
            .on("POST /v1/apps/web/start", .ok(Sample.app(), status: 202, operation: "op1"))
        await expectEqual(hivemind("start", "web", daemon: rolled).status, 8)
        let plain = FakeDaemon().on("POST /v1/apps/web/start", .ok(Sample.app(ready: 0), status: 202))
            .on("GET /v1/apps/web", .ok(Sample.app(status: .degraded, ready: 1)), .ok(Sample.app()))
        await expectEqual(hivemind("start", "web", daemon: plain).status, 0)
        #expect(plain.log.filter { $0 == "GET /v1/apps/web" }.count >= 2)
    }

    @Test(arguments: [AppView.Status.completed, .failed])
    func `start runs again what has ended by itself`(status: AppView.Status) async {
        var ended = Sample.app(status: status, ready: 0)
        ended.services[0].spec.restart = .no
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(ended), .ok(Sample.app()))
            .on("POST /v1/apps/web/restart", .ok(Sample.app(), status: 202))
        let result = await hivemind("start", "web", daemon: daemon)
        #expect(result.status == 0 && daemon.log.contains("POST /v1/apps/web/restart"), "\(result)")
    }

    @Test func `start runs a service again that has ended by itself while others run, as it does a whole app`() async {
        var app = Sample.app(status: .running, ready: 1)
        var (ended, stopped) = (app.services[0], app.services[0])
        (ended.name, ended.spec.restart, ended.replicas.running) = ("import", .no, 0)
        (stopped.name, stopped.spec.restart, stopped.replicas.running, stopped.stopped) = ("db", .no, 0, true)
        app.services += [ended, stopped]
        for (name, verb) in [("import", "restart"), ("db", "start"), (app.services[0].name, "start")] {
            let path = "POST /v1/apps/web/\(verb)?service=\(name)"
            let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(app)).on(path, .ok(app, status: 202, operation: "op1"))
                .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
            let result = await hivemind("start", "web/\(name)", "--no-wait", daemon: daemon)
            #expect(result.status == 0 && daemon.log.contains(path), "\(name) \(result) \(daemon.log)")
        }
    }

    @Test func `scaling a stopped app does not wait for replicas, and says so`() async {
        let daemon = FakeDaemon().on("POST /v1/apps/web/scale", .ok(stopped(), status: 202))
            .on("GET /v1/apps/web", .ok(stopped()))
        let result = await hivemind("app", "scale", "web", "3", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("it will start with 3 replicas"), "\(result)")
    }

    @Test func `rollback names its release and ends as a deploy does`() async {
        for (state, status) in [(RolloutView.State.succeeded, Int32(0)), (.rolledBack, 8), (.failed, 9)] {
            let daemon = DeployTests.daemon(Sample.rollout(state), isNew: false)
                .on("POST /v1/apps/web/rollback", .ok(Sample.app(), status: 202, operation: "op1"))
            await expectEqual(hivemind("rollback", "web", "--to", "3", daemon: daemon).status, status)
            expectEqual(daemon.requests.first?.body, .bytes(Array(#"{"to":3}"#.utf8)))
        }
    }

    private static let releases: ItemList<ReleaseView> = {
        let old = ServiceSpec(name: "web", image: "web:1", environment: ["TOKEN": "secret1"])
        let new = ServiceSpec(name: "web", image: "web:2", environment: ["TOKEN": "secret2"])
        var list = Sample.list(
            ReleaseView(
                release: 2, current: true, image: "web:2", changes: ["image web:1 -> web:2", "env TOKEN"],
                state: .rolledBack, reason: Reason(.crashLoop, "it keeps ending"), createdAt: Sample.start,
                services: [new]),
            ReleaseView(
                release: 1, current: false, image: "web:1", changes: ["first release"], state: .succeeded,
                createdAt: Sample.start, services: [old]))
        list.items[0].author = "ci"
        return list
    }()

    @Test func `history says what changed in each release, who asked for it, how it went and why`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/web/releases", .ok(Self.releases))
        let result = await hivemind("app", "history", "web", daemon: daemon)
        expectEqual(
            result.out,
            """
            RELEASE  AGE  IMAGE  RESULT       BY  CHANGES
            2        5h   web:2  rolled_back  ci  image web:1 -> web:2; env TOKEN; failed: it keeps ending
            1        5h   web:1  succeeded    -   first release

            """)
    }

    @Test func `a release that somebody took back did not fail`() async {
        let reason = Reason(.stopped, "release 2 was taken back by hand")
        var app = Sample.app()
        app.rollout = Sample.rollout(.rolledBack, reason: reason)
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(app))
            .on("GET /v1/tasks?app=web", .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on(
                "GET /v1/apps/web/releases",
                .ok(
                    Sample.list(
                        ReleaseView(
                            release: 2, current: true, image: "web:2", changes: ["image"], rollbackTo: nil,
                            state: .rolledBack, reason: reason, createdAt: FakeTerminal.now, endedAt: nil))))
        let info = await hivemind("app", "info", "web", daemon: daemon)
        #expect(info.out.contains("release 2 was aborted, the previous release is running"), "\(info)")
        #expect(info.out.contains("previous (release 2 was rolled back)"), "\(info)")
        let history = await hivemind("app", "history", "web", daemon: daemon)
        #expect(history.out.contains("aborted manually") && !history.out.contains("failed"), "\(history)")
    }

    @Test func `diff hides values of the environment until they are asked for`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/web/releases?specs=true", .ok(Self.releases))
        for format in ["table", "json", "yaml"] {
            let hidden = await hivemind("app", "diff", "web", "-o", format, daemon: daemon)
            #expect(hidden.out.contains("env TOKEN") && !hidden.out.contains("secret"), "\(hidden)")
        }
        let shown = await hivemind("app", "diff", "web", "--release", "1", "--to", "2", "--show-env", daemon: daemon)
        #expect(shown.out.contains("secret1") && shown.out.contains("secret2") && shown.out.contains("web:2"))
        await expectEqual(hivemind("app", "diff", "web", "--to", "7", daemon: daemon).status, 6)
        await expectEqual(hivemind("app", "diff", "web", "--to", "1", daemon: daemon).status, 6)
    }

    @Test func `a verb for several apps does what it can, and says which one is not there`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app()))
            .on("GET /v1/apps/absent", .problem(Problem(.notFound, "no app `absent`")))
            .on("GET /v1/apps", .ok(Sample.list(Sample.app())))
            .on("GET /v1/tasks?all=true", .ok(TaskListView(items: [], index: 1)))
            .on("DELETE /v1/apps/web", .ok(Sample.app(), status: 202)).on(
                "GET /v1/volumes", .ok(Sample.list(Sample.volume)))
        let result = await hivemind("rm", "absent", "web", "--yes", "--no-wait", daemon: daemon)
        #expect(result.status == 6 && result.err.contains("no app `absent`"), "\(result)")
        #expect(daemon.log.contains("DELETE /v1/apps/web"))
        let none = await hivemind("rm", "absent", "absent2", "--yes", daemon: daemon)
        #expect(none.status == 6 && !none.err.contains("deleted"), "\(none)")
    }

    @Test func `inspect shows the first kind that has the name`() async {
        let node = FakeDaemon().on("GET /v1/apps/alpha", .problem(Problem(.notFound, "no")))
            .on("GET /v1/nodes/alpha", .ok(Sample.node))
        #expect(await hivemind("inspect", "alpha", daemon: node).out.contains("subnet:"))
        let image = ImageSummary(
            name: "docker.io/library/nginx:1.27", digest: "sha256:1", sizeBytes: 1, createdAt: Sample.start)
        let images = FakeDaemon().on("GET /v1/apps/nginx%3A1.27", .problem(Problem(.invalidName, "no")))
            .on("GET /v1/images", .ok(Sample.list(image)))
        #expect(await hivemind("inspect", "nginx:1.27", "-o", "name", daemon: images).out.contains("library/nginx"))
        await expectEqual(hivemind("inspect", "absent", daemon: images).status, 6)
        // The id of some task begins with the name of a node.
        let chance = FakeDaemon().on("GET /v1/tasks/db", .ok(Sample.task("dbaaaaaaaaaa")))
            .on("GET /v1/nodes/db", .ok(Sample.node))
        #expect(await hivemind("inspect", "db", daemon: chance).out.contains("subnet:"))
        let away = FakeDaemon().fail("GET /v1/apps/web", CLIError(.connection, "away"))
        await expectEqual(hivemind("inspect", "web", daemon: away).status, 3, "no other kind is guessed")
    }

    private func task(_ id: String, _ state: String, exitCode: Int? = nil, restarts: Int = 0) -> TaskView {
        var task = Sample.task(id, state: state, restarts: restarts)
        task.exitCode = exitCode
        return task
    }

    @Test func `wait ends with the exit code of its container, also when that is started again`() async {
        for ended in [task("t1", "stopped", exitCode: 3), task("t1", "running", exitCode: 3, restarts: 1)] {
            let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(Sample.list(task("t1", "running"))))
                .on("GET /v1/tasks/t1", .ok(task("t1", "running")), .ok(ended))
            let result = await hivemind("wait", "web", daemon: daemon)
            #expect(result.status == 3 && result.out == "3\n", "\(result)")
            let two = await hivemind("wait", "web", "web/web", daemon: daemon)
            #expect(two.status == 0 && two.out == "3\n3\n", "\(two)")
        }
    }

    @Test func `kill sends its signal to each running container that is meant`() async {
        let tasks = Sample.list(task("t1", "running"), task("t2", "stopped"), task("t3", "running"))
        let daemon = FakeDaemon().on("GET /v1/tasks?app=web", .ok(tasks)).on("POST /v1/tasks/t1/kill", .empty)
            .on("POST /v1/tasks/t3/kill", .empty)
        await expectEqual(hivemind("kill", "-s", "hup", "web", daemon: daemon).status, 0)
        let sent = daemon.requests.filter { $0.method == "POST" }
        expectEqual(sent.map(\.path), ["/v1/tasks/t1/kill", "/v1/tasks/t3/kill"])
        #expect(sent.allSatisfy { $0.body == .bytes(Array(#"{"signal":"SIGHUP"}"#.utf8)) })
        await expectEqual(hivemind("kill", "-s", "LOUD", "web", daemon: daemon).status, 2)
    }

    @Test func `a short form has the flags of its verb, and names itself in its examples`() throws {
        let short = Hivemind.helpMessage(for: ShortForm<AppDeploy>.self, columns: 100)
        let long = Hivemind.helpMessage(for: AppDeploy.self, columns: 100)
        func options(_ text: String) -> [String] {
            text.split(separator: "\n").map(String.init).filter { $0.hasPrefix("  -") }
        }
        expectEqual(options(short), options(long))
        #expect(short.contains("hivemind deploy web --image nginx:1.27"))
        #expect(short.contains("USAGE: hivemind deploy"))
    }
}
