// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import Model
import TestSupport
import Testing

@testable import AppCommands
@testable import NetworkCommands
@testable import RootCommand

/// `hivemind compose VERB` with the flags that `docker compose` has, about the project here alone.
struct ComposeWordTests {
    private static let file = """
        name: web
        services:
          front: {image: "nginx:1.27", volumes: ["media:/media"], configs: [motd]}
          db: {image: "postgres:16"}
        volumes: {media: {}}
        configs: {motd: {content: hello}}
        """

    private func inProject(_ work: (FakeTerminal.Options) async throws -> Void) async throws {
        let directory = try TemporaryDirectory("flags")
        defer { directory.remove() }
        try directory.write(Self.file, to: "compose.yaml")
        try await work(.init(environment: ["PWD": directory.path]))
    }

    /// It runs both services.
    private func daemon() -> FakeDaemon {
        let media = MountSpec(source: .volume("web-media"), target: "/media")
        let front = ServiceSpec(name: "front", image: "nginx:1.27", mounts: [media])
        let db = ServiceSpec(name: "db", image: "postgres:16")
        var tasks: [TaskView] = []
        for (id, service) in [("kaaaaaaaaaaa", "front"), ("kbbbbbbbbbbb", "db")] {
            var task = Sample.task(id)
            task.service = service
            task.replica = 1
            tasks.append(task)
        }
        return FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app(of: front, db)))
            .on("GET /v1/tasks?app=web", .ok(TaskListView(items: tasks, index: 5)))
    }

    private func run(
        _ line: String, _ daemon: FakeDaemon, _ options: FakeTerminal.Options
    ) async -> RunResult {
        await hivemind(line.split(separator: " ").map(String.init), daemon: daemon, options: options)
    }

    @Test(arguments: [
        ("compose ps --format json", "ps -o json"), ("compose ps --format=json db", "ps -o json db"),
        ("compose ps --status running", "ps --filter status=running"), ("compose events --json", "events -o json"),
        ("compose stop -t 5 db", "stop db"), ("compose down --timeout=5 -v", "down -v"),
        ("compose restart --timeout 5m db", "restart --timeout 5m db"),
        ("compose exec db ps -t 5 --format json", "exec db ps -t 5 --format json"),
        ("compose ps --format", "ps --format"),
    ])
    func `flags of docker compose are put into our words`(words: String, meaning: String) {
        let translated = DockerVerbs.translated(words.split(separator: " ").map(String.init))
        expectEqual(translated?.joined(separator: " "), meaning)
    }

    @Test func `images are those of the project's services`() async throws {
        func image(_ name: String, _ digest: String) -> ImageSummary {
            ImageSummary(name: name, digest: digest, sizeBytes: 1, createdAt: Sample.start)
        }
        let (nginx, postgres) = ("docker.io/library/nginx:1.27", "docker.io/library/postgres:16")
        let all = ItemList(
            items: [image(nginx, "sha256:1"), image("ghcr.io/a/nginx:1.27", "sha256:2"), image(postgres, "sha256:3")],
            index: 1)
        try await inProject { options in
            let up = daemon().on("GET /v1/images?", .ok(all))
            await expectEqual(run("compose images -q", up, options).out, "\(nginx)\n\(postgres)\n")
            await expectEqual(run("compose images db -q", up, options).out, "\(postgres)\n")
            #expect(await run("images -q", up, options).out.contains("ghcr.io"))
            await expectEqual(run("compose images mail", up, options).status, 2)
            await expectEqual(run("images db", up, options).status, 2)
            let down = FakeDaemon().on("GET /v1/images?", .ok(all))
            let result = await run("compose images -q", down, options)
            #expect(result.status == 0 && result.out.isEmpty, "\(result)")
        }
    }

    @Test func `volumes are those of the project, also when its app is gone`() async throws {
        func volume(_ name: String, _ namespace: String = "default") -> VolumeView {
            var volume = Sample.volume
            (volume.name, volume.namespace) = (name, namespace)
            return volume
        }
        let all = ItemList(items: [volume("data"), volume("web-media"), volume("web-media", "blue")], index: 1)
        try await inProject { options in
            let up = daemon().on("GET /v1/volumes", .ok(all))
            await expectEqual(run("compose volumes -q", up, options).out, "web-media\n")
            await expectEqual(run("compose volumes front -q", up, options).out, "web-media\n")
            #expect(await run("compose volumes db -q", up, options).out.isEmpty)
            await expectEqual(run("volumes -q", up, options).out, "data\nweb-media\nweb-media\n")
            let down = FakeDaemon().on("GET /v1/volumes", .ok(all))
            await expectEqual(run("compose volumes -q", down, options).out, "web-media\n")
        }
    }

    @Test func `top shows the processes of all services, or of those that are named`() async throws {
        func processes(_ command: String) -> APIReply {
            let process = TaskProcess(
                pid: 7, containerPid: 1, parentPid: 1, user: "root", state: "S", cpuMilliseconds: 10, memoryBytes: 1024,
                threads: 1, startedAt: Sample.start, command: command)
            return .ok(ItemList(items: [process], index: 1))
        }
        try await inProject { options in
            let daemon = daemon().on("GET /v1/tasks/kaaaaaaaaaaa/processes", processes("nginx -g"))
                .on("GET /v1/tasks/kbbbbbbbbbbb/processes", processes("postgres -D"))
            for line in ["compose top", "compose top front db", "top"] {
                let all = await run(line, daemon, options)
                #expect(all.status == 0 && all.out.hasPrefix("TASK"), "\(line): \(all)")
                for part in ["web/front.1", "nginx -g", "web/db.1", "postgres -D"] {
                    #expect(all.out.contains(part), "\(line): \(all)")
                }
            }
            let one = await run("compose top db args", daemon, options)
            expectEqual(one.out, "COMMAND\npostgres -D\n", "\(one)")
            let json = await run("compose top -o json", daemon, options)
            #expect(json.out.contains("\"processes\""), "\(json)")
        }
    }

    @Test func `ps prints names of services, and JSON as docker compose is asked for it`() async throws {
        try await inProject { options in
            await expectEqual(run("compose ps --services", daemon(), options).out, "db\nfront\n")
            await expectEqual(run("compose ps --services db", daemon(), options).out, "db\n")
            let json = await run("compose ps --format json", daemon(), options)
            #expect(json.status == 0 && json.out.hasPrefix("{") && json.out.contains("kbbbbbbbbbbb"), "\(json)")
        }
    }

    @Test func `without a project nothing is listed that is somebody else's`() async throws {
        let directory = try TemporaryDirectory("flags")
        defer { directory.remove() }
        let options = FakeTerminal.Options(environment: ["PWD": directory.path])
        for verb in ["ps", "images", "volumes", "top", "events"] {
            let daemon = FakeDaemon()
            let result = await run("compose \(verb)", daemon, options)
            #expect(result.status == 2 && daemon.log.isEmpty, "\(verb): \(result)")
        }
        // Its name is enough.
        await expectEqual(run("compose -p web ps -q", daemon(), options).out, "kaaaaaaaaaaa\nkbbbbbbbbbbb\n")
    }

    @Test func `a service that the project lacks is no app of somebody else`() async throws {
        try await inProject { options in
            let order = "POST /v1/apps/shop/stop"
            let daemon = FakeDaemon().on(order, .ok(Sample.app("shop"), status: 202))
            let result = await run("compose stop shop --no-wait", daemon, options)
            #expect(result.status == 6 && !daemon.log.contains(order), "\(result)")
        }
    }

    @Test(arguments: ["stop", "restart"])
    func `the time to end is taken, and said to be the service's own`(verb: String) async throws {
        try await inProject { options in
            let daemon = FakeDaemon().on("POST /v1/apps/web/\(verb)?service=db", .ok(Sample.app(), status: 202))
            let result = await run("compose \(verb) -t 5 db --no-wait", daemon, options)
            #expect(result.status == 0 && result.err.contains("`stop_grace_period`"), "\(result)")
            expectEqual(daemon.log.last, "POST /v1/apps/web/\(verb)?service=db")
        }
    }

    @Test func `events are those of the project`() async throws {
        var (mine, other) = (Sample.task("kaaaaaaaaaaa"), Sample.task("kccccccccccc"))
        (mine.service, other.app) = ("front", "shop")
        let stream = EventsTests.stream(
            ("41", Sample.event(41, "app", "web")), ("42", Sample.event(42, "app", "shop")),
            ("43", Sample.event(43, "task", "kaaaaaaaaaaa", object: .task(mine))),
            ("44", Sample.event(44, "task", "kccccccccccc", object: .task(other))),
            ("45", Sample.event(45, "task", "kaaaaaaaaaaa", .deleted)),
            ("46", Sample.event(46, "node", "alpha", namespace: nil)))
        try await inProject { options in
            let daemon = daemon().on("GET /v1/events", stream)
                .on("GET /v1/events?after=46", .problem(Problem(.compacted, "events after 46 are no longer kept")))
            let result = await run("compose events --json", daemon, options)
            let lines = result.out.split(separator: "\n")
            #expect(lines.count == 3 && lines.allSatisfy { $0.hasPrefix("{") }, "\(result)")
            #expect(!result.out.contains("shop"), "\(result)")
        }
    }

    @Test func `a command that is removed takes the configs along that were made for it`() async throws {
        try await inProject { options in
            let config = ConfigView(name: "web.motd", namespace: "default", data: "hello", version: 1)
            for isThere in [false, true] {
                let daemon = FakeDaemon().on("GET /v1/nodes?", .ok(Sample.list(Sample.node)))
                    .on("PUT /v1/configs/web.motd", .ok(config)).on("DELETE /v1/configs/web.motd", .empty)
                    .on("PUT /v1/apps/job", .problem(Problem(.conflict, "not now")))
                if isThere { daemon.on("GET /v1/configs/web.motd", .ok(config)) }
                let result = await run("compose run --rm --name job front ls", daemon, options)
                expectEqual(result.status, 7, "\(result)")
                expectEqual(daemon.log.contains("PUT /v1/configs/web.motd"), !isThere)
                expectEqual(daemon.log.contains("DELETE /v1/configs/web.motd"), !isThere)
            }
        }
    }

    @Test func `a container can be no admin, and help does not say so`() async {
        let refused = await hivemind("deploy", "web", "--image", "x", "--identity", "admin")
        expectEqual(refused.status, 2, "\(refused)")
        let help = Hivemind.helpMessage(for: AppDeploy.self, columns: 200)
        #expect(help.contains("(values: viewer, operator)"))
    }

    @Test func `flags that switch something off say so`() {
        let help = Hivemind.helpMessage(for: RouteAdd.self, columns: 200)
        #expect(help.contains("maintenance mode on or off") && help.contains("Include or omit query strings"))
    }
}
