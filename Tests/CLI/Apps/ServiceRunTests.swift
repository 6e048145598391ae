// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import TestSupport
import Testing

/// `hivemind app run`, or `compose run`: a command beside a service of the Compose file here.
struct ServiceRunTests {
    private static let file = """
        name: web
        services:
          front:
            image: shop:1
            command: serve
            ports: ["8080:80"]
            environment: {LEVEL: info, DB: db}
            volumes: ["media:/media"]
            restart: always
            depends_on: {db: {condition: service_healthy}}
            deploy: {replicas: 3}
          db: {image: postgres}
          mail: {image: mailhog}
        volumes: {media: {}}
        """

    private func inProject(_ work: (FakeTerminal.Options) async throws -> Void) async throws {
        let directory = try TemporaryDirectory("run")
        defer { directory.remove() }
        try directory.write(Self.file, to: "compose.yaml")
        try await work(.init(environment: ["PWD": directory.path, "MINE": "2"]))
    }

    /// - Parameter services: of the app that runs; none for no app.
    private func daemon(_ services: ServiceSpec...) -> FakeDaemon {
        let daemon = FakeDaemon().on("GET /v1/nodes?", .ok(Sample.list(Sample.node)))
            .on("PUT /v1/apps/job?", .ok(Sample.app("job"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
            .on(DeployTests.put, .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
            .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
        guard let first = services.first else {
            let none = APIReply.problem(Problem(.notFound, "no app"))
            return daemon.on("GET /v1/apps/web", none, none, .ok(Sample.app()))
        }
        var app = Sample.app(of: first)
        app.services = services.flatMap { Sample.app(of: $0).services }
        return daemon.on("GET /v1/apps/web", .ok(app))
    }

    private static let running = [ServiceSpec(name: "front", image: "shop:1"), ServiceSpec(name: "db", image: "pg")]

    @Test func `a command has what its service has, but its ports`() async throws {
        try await inProject { options in
            let daemon = daemon(Self.running[0], Self.running[1])
            let result = await hivemind(
                "compose", "run", "-d", "--name", "job", "-e", "LEVEL=debug", "-e", "MINE", "-u", "ada", "front",
                "manage", "migrate", "--all", daemon: daemon, options: options)
            #expect(result.status == 0 && result.out == "job\n", "\(result)")
            let spec = try #require(try daemon.written.first?.services.first)
            try expectEqual(daemon.written.count, 1)
            expectEqual(spec.image, "shop:1")
            expectEqual(spec.command, ["manage", "migrate", "--all"])
            expectEqual(spec.user, "ada")
            expectEqual(spec.environment, ["LEVEL": "debug", "DB": "db", "MINE": "2"])
            expectEqual(spec.mounts, [MountSpec(source: .volume("web-media"), target: "/media")])
            #expect(spec.ports.isEmpty)
            expectEqual(spec.replicas, 1)
            expectEqual(spec.restart, .no)
            expectEqual(spec.dependsOn, nil)
            expectEqual(RunOf(spec), RunOf(app: "web", service: "front"))
        }
    }

    @Test func `a program in place of the service's takes the service's command away`() async throws {
        try await inProject { options in
            let daemon = daemon(Self.running[0], Self.running[1])
            let result = await hivemind(
                "app", "run", "-d", "--name", "job", "--entrypoint", "sh -c 'echo hi'", "-P", "front", daemon: daemon,
                options: options)
            expectEqual(result.status, 0, "\(result)")
            let spec = try #require(try daemon.written.first?.services.first)
            expectEqual(spec.entrypoint, ["sh", "-c", "echo hi"])
            expectEqual(spec.command, nil)
            expectEqual(spec.ports.map(\.description), ["8080:80/tcp"])
        }
    }

    @Test func `what it depends on is started first, and nothing else`() async throws {
        try await inProject { options in
            let absent = daemon()
            let result = await hivemind(
                "app", "run", "-d", "--name", "job", "front", daemon: absent, options: options)
            #expect(result.status == 0 && result.out == "job\n", "\(result)")
            let both = try absent.written.map { $0.services.map(\.name) }
            expectEqual(both, [["db"], ["job"]])
            #expect(result.err.contains("starting db"))
            let alone = daemon()
            _ = await hivemind(
                "app", "run", "-d", "--name", "job", "--no-deps", "front", daemon: alone, options: options)
            let one = try alone.written.map { $0.services.map(\.name) }
            expectEqual(one, [["job"]])
        }
    }

    @Test func `a service that is not in the file is refused before anything happens`() async throws {
        try await inProject { options in
            let daemon = daemon()
            let result = await hivemind("app", "run", "frnt", "ls", daemon: daemon, options: options)
            #expect(result.status == 2 && result.err.contains("use one of front, db, mail"), "\(result)")
            let written = try daemon.written
            #expect(written.isEmpty)
        }
    }
}
