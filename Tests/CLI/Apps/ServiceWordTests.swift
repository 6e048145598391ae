// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

/// Services of a Compose file by their names, as `docker compose` takes them.
struct ServiceWordTests {
    private static let file = """
        name: web
        services:
          front: {image: nginx, depends_on: [db]}
          db: {image: postgres}
          mail: {image: mailhog}
          debug: {image: busybox, profiles: [debug]}
        """

    /// A directory with the file, and what stands in it.
    private func inProject(
        _ file: String = Self.file, _ work: (TemporaryDirectory, FakeTerminal.Options) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory("words")
        defer { directory.remove() }
        try directory.write(file, to: "compose.yaml")
        try await work(directory, .init(environment: ["PWD": directory.path]))
    }

    private func daemon(_ app: AppView?) -> FakeDaemon {
        let daemon = FakeDaemon().on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
            .on(DeployTests.put, .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
            .on(DeployTests.tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa", createdAt: FakeTerminal.now))))
            .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
        guard let app else {
            return daemon.on("GET /v1/apps/web", .problem(Problem(.notFound, "no app")), .ok(Sample.app()))
        }
        return daemon.on("GET /v1/apps/web", .ok(app))
    }

    /// The app as a daemon has it after `hivemind up`.
    private func deployed(_ options: FakeTerminal.Options) async throws -> AppView {
        let first = daemon(nil)
        let result = await hivemind(["up"], daemon: first, options: options)
        expectEqual(result.status, 0, "\(result)")
        let specs = try #require(try first.written.first?.services).map { try Validation.service($0) }
        expectEqual(specs.map(\.name), ["front", "db", "mail"])
        return Sample.app(of: specs[0], specs[1], specs[2])
    }

    @Test func `up takes services with what they depend on, and turns their profiles on`() async throws {
        try await inProject { directory, options in
            for (words, names) in [
                (["front"], ["db", "front"]), (["front", "--no-deps"], ["front"]),
                (["debug", "mail"], ["debug", "mail"]),
            ] {
                let daemon = daemon(nil)
                let result = await hivemind(["up"] + words, daemon: daemon, options: options)
                expectEqual(result.status, 0, "\(result)")
                try expectEqual(daemon.written.first?.services.map(\.name).sorted(), names)
            }
            let strange = await hivemind(["up", "frnt"], daemon: daemon(nil), options: options)
            #expect(strange.status == 2 && strange.err.contains("`frnt` is neither a service"), "\(strange)")
            // Its image may be built there.
            _ = try directory.subdirectory("db")
            let built = daemon(nil)
            _ = await hivemind(["up", "db"], daemon: built, options: options)
            try expectEqual(built.written.first?.services.map(\.name), ["db"])
        }
    }

    /// They have one name and one port, and a file that is there for one of them alone.
    private static let alternatives = """
        name: web
        services:
          front: {image: nginx}
          cpu: {image: ollama, container_name: ollama, ports: ["11434:11434"], profiles: [cpu]}
          gpu: {image: ollama, container_name: ollama, ports: ["11434:11434"], profiles: [gpu], env_file: gpu.env}
        """

    @Test func `services of profiles that exclude each other are found by their names`() async throws {
        try await inProject(Self.alternatives) { directory, options in
            let up = daemon(nil)
            let started = await hivemind(["up", "cpu"], daemon: up, options: options)
            expectEqual(started.status, 0, "\(started)")
            let first = try up.written.first
            expectEqual(first?.services.map(\.name), ["cpu"])

            let there = FakeDaemon().on("GET /v1/apps", .ok(ItemList<AppView>(items: [], index: 1)))
                .on("GET /v1/tasks?all=true", .ok(TaskListView(items: [], index: 1)))
                .on("GET /v1/volumes", .ok(ItemList<VolumeView>(items: [], index: 1)))
                .on("GET /v1/apps/web", .ok(Sample.app())).on("DELETE /v1/apps/web", .ok(Sample.app(), status: 202))
                .on("POST /v1/apps/web/stop?service=cpu", .ok(Sample.app(), status: 202))
            let stopped = await hivemind(["stop", "cpu", "--no-wait"], daemon: there, options: options)
            expectEqual(stopped.status, 0, "\(stopped)")
            let down = await hivemind(["down", "--no-wait"], daemon: there, options: options)
            #expect(down.status == 0 && there.log.contains("DELETE /v1/apps/web"), "\(down)")
        }
    }

    @Test func `the other services of the app stay as they are`() async throws {
        try await inProject { directory, options in
            var app = try await deployed(options)
            // What somebody has changed since, and a service that the file does not have any more.
            app.services[2].spec.environment["LEVEL"] = "debug"
            app.services.append(Sample.service("old", counts: app.services[0].replicas, ports: []))
            let daemon = daemon(app)
            let result = await hivemind(
                ["up", "db", "--scale", "db=2"], daemon: daemon, options: options)
            expectEqual(result.status, 0, "\(result)")
            let written = try #require(try daemon.written.first)
            let all = try written.services(of: "web", over: CurrentApp.specs(of: app))
            expectEqual(Set(all.map(\.name)), ["front", "db", "mail", "old"])
            expectEqual(all.first { $0.name == "db" }?.replicas, 2)
            expectEqual(all.first { $0.name == "mail" }?.environment["LEVEL"], "debug")
        }
    }

    @Test func `what is stopped is not started by an up of others`() async throws {
        try await inProject { directory, options in
            var app = try await deployed(options)
            app.services[2].stopped = true
            let same = daemon(app).on("POST /v1/apps/web/start?service=db", .ok(app))
            let result = await hivemind(["up", "db"], daemon: same, options: options)
            #expect(result.status == 0 && same.log.contains("POST /v1/apps/web/start?service=db"), "\(result)")
            #expect(try same.written.isEmpty)
            var plan = AppPlanView(id: "1", name: "web", namespace: "default", version: 41, services: [], warnings: nil)
            plan.changes = [SpecChange(service: "db", field: "replicas", from: "1", to: "2")]
            let changed = daemon(app).on("POST /v1/apps/web/plan", .ok(plan))
            let refused = await hivemind(["up", "db", "--scale", "db=2"], daemon: changed, options: options)
            #expect(refused.status == 7 && refused.err.contains("`hivemind stop web/mail`"), "\(refused)")
            #expect(try changed.written.isEmpty)
        }
    }

    @Test func `a forced up is one request`() async throws {
        try await inProject { directory, options in
            let app = try await deployed(options)
            let daemon = daemon(app)
            let result = await hivemind(
                ["up", "--force-recreate", "--scale", "db=2"], daemon: daemon, options: options)
            expectEqual(result.status, 0, "\(result)")
            try expectEqual(daemon.written.map(\.recreate), [["db", "front", "mail"]])
            #expect(!daemon.log.contains { $0.contains("/restart") })
        }
    }

    @Test(arguments: ["stop", "start", "restart"])
    func `verbs take services of the file here, and without a name its app`(verb: String) async throws {
        try await inProject { directory, options in
            let daemon = FakeDaemon().on("GET /v1/apps", .ok(ItemList<AppView>(items: [], index: 1)))
                .on("GET /v1/tasks?all=true", .ok(TaskListView(items: [], index: 1)))
                .on("POST /v1/apps/web/\(verb)?service=db", .ok(Sample.app(), status: 202))
                .on("POST /v1/apps/web/\(verb)", .ok(Sample.app(), status: 202))
            let one = await hivemind([verb, "db", "--no-wait"], daemon: daemon, options: options)
            #expect(one.status == 0 && daemon.log.last == "POST /v1/apps/web/\(verb)?service=db", "\(one)")
            let all = await hivemind([verb, "--no-wait"], daemon: daemon, options: options)
            #expect(all.status == 0 && daemon.log.last == "POST /v1/apps/web/\(verb)", "\(all)")
        }
    }

    @Test func `pull takes services of the file here for their images, and without a name all`() async throws {
        try await inProject { directory, options in
            let summary = ImageSummary(name: "x", digest: "sha256:1", sizeBytes: 1, createdAt: Sample.start)
            func pulled(_ words: String...) async throws -> [String] {
                let daemon = FakeDaemon().on("POST /v1/images/pull", .ok(summary))
                let result = await hivemind(["image", "pull"] + words, daemon: daemon, options: options)
                expectEqual(result.status, 0, "\(result)")
                return try daemon.requests.compactMap { request in
                    guard case .bytes(let bytes) = request.body else { return nil }
                    return try JSON.decode(PullImageRequest.self, from: Data(bytes)).image
                }
            }
            let (named, all) = (try await pulled("db", "redis:7"), try await pulled())
            expectEqual(named, ["postgres", "redis:7"])
            expectEqual(all, ["nginx", "postgres", "mailhog"])
        }
    }

    @Test func `of several services that are restarted the last release is followed`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/shop", .ok(Sample.app("shop")))
            .on("POST /v1/apps/shop/restart?service=a", .ok(Sample.app("shop"), status: 202, operation: "op1"))
            .on("POST /v1/apps/shop/restart?service=b", .ok(Sample.app("shop"), status: 202, operation: "op2"))
            .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.superseded))))
            .on("GET /v1/operations/op2", .ok(Sample.operation(Sample.rollout(.succeeded))))
            .on("GET /v1/tasks?app=shop&all=true", .ok(TaskListView(items: [], index: 1)))
        let result = await hivemind("restart", "shop/a", "shop/b", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
    }

    /// As scripts have them, whatever other app is called like a service.
    @Test func `the words of docker compose are about the project here, or the one that is named`() async throws {
        try await inProject { directory, options in
            try directory.write("{name: other, services: {front: {image: nginx}}}", to: "other.yaml")
            var (app, task) = (Sample.app("web"), Sample.task("kaaaaaaaaaaa"))
            app.services[0].name = "front"
            (task.app, task.service) = ("web", "front")
            let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(app))
                .on("GET /v1/tasks?app=web", .ok(TaskListView(items: [task], index: 5)))
                .on("GET /v1/tasks?app=other", .ok(TaskListView(items: [], index: 5)))
            for (words, status, said) in [
                ("compose port front 80", 0, "0.0.0.0:8080\n"),
                ("compose port --protocol udp front 53", 0, "0.0.0.0:5353\n"),
                ("port web", 0, "80/tcp -> 0.0.0.0:8080\n53/udp -> 0.0.0.0:5353\n"), ("port web/front 81", 6, ""),
                ("port web 0", 2, ""), ("compose ps -q", 0, "kaaaaaaaaaaa\n"),
                ("compose ps -q front", 0, "kaaaaaaaaaaa\n"),
                ("compose -f other.yaml ps -q", 0, ""), ("compose config --services", 0, "front\ndb\nmail\n"),
                ("compose -f other.yaml config --images", 0, "nginx\n"), ("compose config -q", 0, ""),
            ] as [(String, Int32, String)] {
                let result = await hivemind(
                    words.split(separator: " ").map(String.init), daemon: daemon, options: options)
                #expect(result.status == status && result.out == said, "\(words): \(result)")
            }
        }
    }
}
