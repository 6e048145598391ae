// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

@testable import CommandSupport

/// What verbs about apps are given besides names: `hivemind stop $(hivemind ps -q)`.
struct AppWordsTests {
    private static func task(
        _ id: String, _ app: String, _ service: String, _ replica: Int = 1, state: String = "running"
    ) -> TaskView {
        var task = Sample.task(id, state: state)
        (task.app, task.service, task.replica) = (app, service, replica)
        return task
    }

    private static func app(_ name: String, _ services: [(name: String, replicas: Int)]) -> AppView {
        var app = Sample.app(name)
        app.services = services.map { service in
            let counts = ReplicaCounts(desired: service.replicas, running: service.replicas, ready: service.replicas)
            return Sample.service(service.name, counts: counts, ports: [])
        }
        return app
    }

    private static let apps = [
        app("web", [("web", 3)]), app("cache", [("cache", 1)]), app("shop", [("db", 1), ("front", 2)]),
    ]
    private static let tasks = [
        task("webaaaaaaaaa", "web", "web", 1), task("webbbbbbbbbb", "web", "web", 2),
        task("webccccccccc", "web", "web", 3), task("weboldddddd2", "web", "web", 4, state: "stopped"),
        task("cacheaaaaaaa", "cache", "cache"), task("dbaaaaaaaaaa", "shop", "db"),
        task("frntaaaaaaaa", "shop", "front", 1), task("frntbbbbbbbb", "shop", "front", 2),
        task("jbaaaaaaaaaa", "import", "import", state: "stopped"),
    ]

    private func found(
        _ words: String, _ verb: AppWords.Verb = .stop, services: [String: String] = [:]
    ) throws -> [String] {
        try AppWords(verb: verb, apps: Self.apps, tasks: Self.tasks, services: services, namespace: "default")
            .find(words.split(separator: " ").map(String.init)).parts
    }

    @Test(arguments: [
        ("webaaaaaaaaa webbbbbbbbbb webccccccccc", ["web"]), ("web.1 web.2 web.3", ["web"]),
        ("cacheaaaaaaa", ["cache"]), ("cachea cache", ["cache"]), ("cache.1", ["cache"]), ("dbaaaaaaaaaa", ["shop/db"]),
        ("dbaaaaaaaaaa frntaaaaaaaa frntbbbbbbbb", ["shop"]), ("shop dbaaaaaaaaaa", ["shop"]),
        ("frntaaaaaaaa frntbbbbbbbb cacheaaaaaaa", ["shop/front", "cache"]), ("shop/db.1", ["shop/db"]),
        ("absent", ["absent"]), ("cache jbaaaaaaaaaa", ["cache"]),
    ])
    func `tasks mean their apps, each once, and services where the app has others`(
        words: String, parts: [String]
    ) throws {
        try expectEqual(found(words), parts)
        try expectEqual(found(words, .start), parts)
    }

    @Test func `one of several replicas is not stopped for all, and the command that does it is named`() throws {
        func refusal(_ words: String, _ verb: AppWords.Verb) -> CLIError? {
            do {
                _ = try found(words, verb)
                return nil
            } catch { return error as? CLIError }
        }
        let stop = try #require(refusal("web.2", .stop))
        expectEqual(stop.exit, .conflict)
        #expect(stop.message.contains("`web.2` is one of 3 replicas"))
        expectEqual(stop.hint?.contains("`hivemind app scale web 2`"), true)
        expectEqual(refusal("webaaaaaaaaa", .restart)?.hint?.contains("`hivemind kill -s TERM web.1`"), true)
        expectEqual(refusal("frntaaaaaaaa", .stop)?.hint?.contains("`hivemind stop shop/front`"), true)
        expectEqual(refusal("dbaaaaaaaaaa", .rm)?.hint?.contains("`hivemind rm shop` to delete the whole app"), true)
        expectEqual(refusal("jbaaaaaaaaaa", .rm)?.message.contains("hivemind job delete import"), true)
        expectEqual(refusal("weba webb webz", .stop)?.exit, .conflict, "what is no task is said after what is")
        expectEqual(refusal("webo.7", .stop)?.exit, .notFound)
    }

    @Test func `a service of the Compose file here is meant where no app is called so`() throws {
        let services = ["db": "shop/db", "cache": "shop/cache"]
        try expectEqual(found("db", services: services), ["shop/db"])
        // As the id of another app's task begins.
        try expectEqual(found("cach", services: ["cach": "shop/cach"]), ["shop/cach"])
        try expectEqual(found("cache", services: services), ["cache"])
        try expectEqual(found("db.1", services: services), ["shop/db"])
    }

    @Test func `what ps prints can be stopped, restarted and removed`() async {
        func daemon() -> FakeDaemon {
            FakeDaemon().on("GET /v1/apps", .ok(ItemList(items: Self.apps, index: 1)))
                .on("GET /v1/tasks?all=true", .ok(TaskListView(items: Self.tasks, index: 1)))
        }
        for verb in ["stop", "start", "restart"] {
            let asked = daemon().on("POST /v1/apps/cache/\(verb)", .ok(Sample.app("cache"), status: 202))
            let result = await hivemind(verb, "cacheaaaaaaa", "--no-wait", daemon: asked)
            #expect(result.status == 0 && asked.log.last == "POST /v1/apps/cache/\(verb)", "\(result)")
        }
        let going = daemon().on("DELETE /v1/apps/cache", APIReply(status: 202, body: []))
        let gone = await hivemind("rm", "-f", "cacheaaaaaaa", "--no-wait", daemon: going)
        #expect(gone.status == 0 && going.log.contains("DELETE /v1/apps/cache"), "\(gone)")
        let part = await hivemind("rm", "-f", "shop/db", daemon: daemon())
        #expect(part.status == 2 && part.err.contains("`hivemind stop shop/db` to stop the service"), "\(part)")
    }

    @Test func `ps lists parts of apps and several, each task once`() async {
        let daemon = FakeDaemon()
            .on("GET /v1/tasks?app=shop", .ok(TaskListView(items: Self.tasks.filter { $0.app == "shop" }, index: 1)))
            .on("GET /v1/apps/shop", .ok(Self.apps[2]))
        let part = await hivemind("ps", "shop/db", "-q", daemon: daemon)
        #expect(part.status == 0 && part.out == "dbaaaaaaaaaa\n", "\(part)")
        let both = await hivemind("ps", "-q", "shop/db", "shop", daemon: daemon)
        expectEqual(both.out.split(separator: "\n").count, 3, "\(both)")
        await expectEqual(hivemind("ps", "shop/none", daemon: daemon).status, 6)
    }
    @Test(arguments: [
        ("name=sho", 3), ("name=web status=exited", 1), ("name=db name=cache", 2), ("ancestor=nginx id=cache", 1),
        ("node=beta", 0),
    ])
    func `ps filters as docker does`(words: String, count: Int) async throws {
        let daemon = FakeDaemon().on("GET /v1/tasks?all=true", .ok(TaskListView(items: Self.tasks, index: 1)))
            .on(
                "GET /v1/tasks",
                .ok(TaskListView(items: Self.tasks.filter { $0.state == "running" }, index: 1)))
        let filters = words.split(separator: " ").flatMap { ["-f", String($0)] }
        let result = await hivemind(["ps", "-q"] + filters, daemon: daemon)
        #expect(result.status == 0 && result.out.split(separator: "\n").count == count, "\(result)")
        await expectEqual(hivemind("ps", "-f", "colour=red", daemon: daemon).status, 2)
    }
}
