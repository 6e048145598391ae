// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Compose
import Expectations
import FoundationEssentials
import Glibc
import Model
import TestSupport
import Testing

@testable import AppCommands
@testable import Projects

/// Compose files as apps.
@Suite struct ProjectTests {
    private static let shop = """
        name: my_shop
        services:
          web_server:
            image: nginx:1.27
            container_name: Front.Door
            ports: ["8080:80", "127.0.0.1:9000:9000/udp"]
            depends_on:
              db: {condition: service_healthy}
              migrate: {condition: service_completed_successfully}
            environment: {LEVEL: info, EMPTY: ""}
            volumes: ["./site:/srv:ro", "logs:/var/log"]
            restart: unless-stopped
            deploy: {replicas: 1, resources: {limits: {cpus: "0.5", memory: 64M}}}
            configs: [{source: motd, target: /etc/motd}]
            init: true
            logging: {driver: json-file}
          db:
            image: postgres:16
            healthcheck: {test: "pg_isready", interval: 5s, retries: 5}
            sysctls: {net.core.somaxconn: 1024}
            ulimits: {nofile: {soft: 1000, hard: 2000}}
            links: ["migrate:mover"]
            extra_hosts: ["host.docker.internal:host-gateway"]
            shm_size: 128m
            secrets: [password]
          migrate:
            image: postgres:16
            command: psql -c "select 1"
        volumes: {logs: {}}
        configs: {motd: {content: hello}}
        secrets: {password: {file: ./password.txt}}
        """

    private func plan(
        _ text: String, isThisMachine: Bool = true, files: [String: String] = [:]
    ) throws -> (plan: ProjectPlan, path: String) {
        let directory = try TemporaryDirectory("compose")
        defer { directory.remove() }
        for (name, content) in files {
            let path = "\(directory.path)/\(name)"
            let parent = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
            try FileManager.default.createDirectory(atPath: parent, withIntermediateDirectories: true)
            try Data(content.utf8).write(to: URL(filePath: path))
        }
        try Data(text.utf8).write(to: URL(filePath: "\(directory.path)/compose.yaml"))
        let request = ComposeRequest(environment: [:], currentDirectory: directory.path)
        let project = try request.load(LocalFiles.real.access)
        return (
            ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: isThisMachine, files: .real)), directory.path
        )
    }

    @Test func `services have what the file says, by names of their own and those in it`() throws {
        let (plan, path) = try plan(Self.shop, files: ["password.txt": "hidden", "site/index.html": "hi"])
        #expect(plan.app == "my-shop" && plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(plan.services.map(\.name), ["web-server", "db", "migrate"])
        let web = plan.services[0], db = plan.services[1], migrate = plan.services[2]
        expectEqual(web.aliases?.contains("web_server"), true)
        expectEqual(web.aliases?.contains("front.door"), true)
        expectEqual(
            web.dependsOn,
            [
                ServiceDependency(service: "db", condition: .healthy),
                ServiceDependency(service: "migrate", condition: .completed),
            ])
        expectEqual(web.ports.map(\.description), ["8080:80/tcp", "127.0.0.1:9000:9000/udp"])
        expectEqual(
            web.mounts,
            [
                MountSpec(source: .bind("\(path)/site"), target: "/srv", readOnly: true),
                MountSpec(source: .volume("my-shop-logs"), target: "/var/log"),
            ])
        expectEqual(web.restart, .always)
        expectEqual(db.restart, .no)
        expectEqual(web.resources.cpuMillis, 500)
        expectEqual(web.resources.memoryBytes, 64 << 20)
        expectEqual(web.configs, [FileSpec(name: "my-shop.motd", target: "/etc/motd")])
        expectEqual(db.secrets, [FileSpec(name: "my-shop.password", target: "/run/secrets/password")])
        expectEqual(db.health?.probe, .command(["/bin/sh", "-c", "pg_isready"]))
        expectEqual(db.health?.retries, 5)
        expectEqual(db.options?.extraHosts, [ExtraHost(name: "host.docker.internal", address: "host-gateway")])
        expectEqual(db.options?.ulimits, ["nofile": ResourceLimit(soft: 1000, hard: 2000)])
        expectEqual(db.options?.shmSize, 128 << 20)
        expectEqual(db.options?.sysctls, ["net.core.somaxconn": "1024"])
        expectEqual(migrate.aliases?.contains("mover"), true)
        expectEqual(migrate.command, ["psql", "-c", "select 1"])
        expectEqual(Set(plan.files.map(\.name)), ["my-shop.motd", "my-shop.password"])
        _ = try Validation.app(AppSpec(key: ObjectKey(name: plan.app), services: plan.services))
    }

    @Test func `generated names fit and stay apart`() throws {
        let long = "nightly-inventory-reconciliation-of-all-warehouses"
        let (plan, _) = try plan(
            """
            name: warehouse-management-staging-in-the-northern-region
            services:
              \(long):
                image: a
                secrets: [\(long)]
                volumes: ["own:/own"]
                ports: ["10000-11000:10000-11000/udp"]
              b: {image: a, volumes: ["a_b:/one", "a-b:/two"]}
            volumes: {own: {name: "\(long)-{replica}"}, a_b: {name: a_b}, a-b: {name: a-b}}
            secrets: {\(long): {file: ./password}}
            """, files: ["password": "hidden"])
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        _ = try Validation.app(AppSpec(key: ObjectKey(name: plan.app), services: plan.services))
        try Validation.secretName(try #require(plan.files.first).name)
        #expect(plan.services[0].aliases == [long] && plan.services[0].ports.count == 1001)
        expectEqual(Set(plan.services[1].mounts.map(\.source)).count, 2)
    }

    @Test func `a global service has volumes on each node, unless it shares one with another kind of service`() throws {
        let (plan, _) = try plan(
            """
            name: shop
            services:
              agent: {image: a, deploy: {mode: global}, volumes: ["state:/state"]}
              reader: {image: a, deploy: {mode: global}, volumes: ["logs:/logs"]}
              web: {image: a, volumes: ["logs:/logs"], depends_on: {agent: {condition: service_started, required: false}}}
            volumes: {state: {}, logs: {}}
            """)
        expectEqual(plan.services.map(\.isGlobal), [true, false, false])
        expectEqual(plan.services[0].volume(at: "/state"), "shop-state-{replica}")
        #expect(plan.volumes.contains("shop-state-{replica}") && plan.services[2].dependsOn?[0].required == false)
        expectEqual(plan.findings.filter { $0.verdict == .changed }.map(\.key), ["deploy.mode"])
    }

    @Test func `each key has a verdict with its line`() throws {
        let (plan, _) = try plan(Self.shop, files: ["password.txt": "hidden"])
        func finding(_ service: String, _ key: String) -> KeyFinding? {
            plan.findings.first { $0.service == service && $0.key == key }
        }
        expectEqual(finding("web_server", "init")?.verdict, .honoured)
        expectEqual(finding("web_server", "init")?.line, 15)
        expectEqual(finding("web_server", "logging")?.verdict, .ignored)
        expectEqual(finding("db", "sysctls")?.verdict, .honoured)
        expectEqual(finding("web_server", "container_name")?.verdict, .honoured)
    }

    @Test func `a port is published once on all addresses, or on each single address`() throws {
        let (plan, _) = try plan(
            """
            services:
              web:
                image: nginx:1.27
                ports: ["0.0.0.0:8080:80", "[::]:8080:80", "127.0.0.1:81:81", "[::1]:81:81", "[::1]:82:82"]
            """)
        expectEqual(
            plan.services[0].ports,
            [
                PortSpec(hostPort: 8080, containerPort: 80),
                PortSpec(hostPort: 81, containerPort: 81, hostAddress: IPAddress("127.0.0.1")),
                PortSpec(hostPort: 81, containerPort: 81, hostAddress: IPAddress("::1")),
                PortSpec(hostPort: 82, containerPort: 82, hostAddress: IPAddress("::1")),
            ])
        #expect(plan.findings.filter { $0.verdict == .changed }.isEmpty)
    }

    @Test(arguments: [
        ("tty: true, stdin_open: true", AttachMode?.some(.console), [String]()), ("tty: true", .console, []),
        ("stdin_open: true", .console, ["stdin_open"]), ("tty: false", nil, []),
    ])
    func `a service with a terminal keeps one that attach leads to`(
        keys: String, mode: AttachMode?, changed: [String]
    ) throws {
        let (plan, _) = try plan("name: a\nservices:\n  a: {image: a, \(keys)}\n")
        expectEqual(plan.services[0].attach, mode)
        #expect(plan.refused.isEmpty)
        expectEqual(plan.findings.filter { $0.verdict == .changed }.map(\.key), changed)
        _ = try Validation.service(plan.services[0])
    }

    @Test func `the pace of releases is as the file says`() throws {
        let text = """
            name: shop
            services:
              web:
                image: nginx
                deploy:
                  update_config: {parallelism: 2, delay: 10s, order: start-first, failure_action: pause, max_failure_ratio: 0.1}
                  rollback_config: {parallelism: 0, order: stop-first}
              db:
                image: postgres
                volumes: ["data:/data"]
                deploy: {update_config: {order: start-first, monitor: 5s}}
            volumes: {data: {}}
            """
        let (plan, _) = try plan(text)
        let web = try #require(plan.services.first { $0.name == "web" })
        let db = try #require(plan.services.first { $0.name == "db" })
        expectEqual(
            web.update,
            UpdateRules(
                parallelism: 2, delayMilliseconds: 10_000, order: .startFirst, failureAction: .pause,
                maxFailurePermille: 100))
        expectEqual(web.rollback, UpdateRules(parallelism: 0, order: .stopFirst))
        expectEqual(db.update, UpdateRules(monitorMilliseconds: 5000), "two may not write one volume")
        expectEqual(plan.findings.filter { $0.verdict == .changed }.map(\.key), ["deploy.update_config.order"])
    }

    @Test func `a key of the way back that is ignored is named itself`() throws {
        let text = """
            name: shop
            services:
              web:
                image: nginx
                deploy: {rollback_config: {max_failure_ratio: 0.1}}
            """
        let (plan, _) = try plan(text)
        let keys: [String] = plan.findings.filter { $0.verdict == .ignored }.map(\.key)
        expectEqual(keys, ["deploy.rollback_config.max_failure_ratio"])
    }

    @Test func `to other nodes small files travel, and what is not a file becomes a volume`() throws {
        let text = """
            name: site
            services:
              web:
                image: nginx
                volumes: ["./site:/srv", "./one.conf:/etc/one.conf", "./data:/data", "/var/run/docker.sock:/var/run/docker.sock"]
            """
        let files = ["site/a.html": "a", "site/sub/b.html": "b", "one.conf": "1"]
        let (plan, _) = try plan(text, isThisMachine: false, files: files)
        let web = try #require(plan.services.first)
        expectEqual(web.configs?.compactMap(\.target).sorted(), ["/etc/one.conf", "/srv/a.html", "/srv/sub/b.html"])
        expectEqual(web.mounts.map(\.source), [.volume("site-site"), .volume("site-data")])
        expectEqual(plan.findings.count { $0.verdict == .changed && $0.key.hasPrefix("volumes") }, 4)
    }

    /// Scripts beside the file are mounted as entry points; configs and secrets say who may do what.
    @Test func `files keep the right to be run, and what the project says of theirs`() throws {
        let text = """
            services:
              web:
                image: nginx
                entrypoint: /start
                volumes: ["./start:/start", "./one.conf:/etc/one.conf"]
                configs: [{source: run, target: /run.sh, mode: 0755}, {source: run, target: /other, mode: 0444}]
                secrets: [{source: key, mode: 0400}, {source: key, target: of, uid: "103", mode: 0400}]
            configs: {run: {content: "#!/bin/sh"}}
            secrets: {key: {environment: KEY}}
            """
        let directory = try TemporaryDirectory("modes")
        defer { directory.remove() }
        for (name, text) in ["compose.yaml": text, "start": "#!/bin/sh\n", "one.conf": "1"] {
            try directory.write(text, to: name)
        }
        chmod(directory.file("start"), 0o755)
        let request = ComposeRequest(environment: ["KEY": "k"], currentDirectory: directory.path)
        let ground = ProjectPlan.Ground(isThisMachine: false, files: .real)
        let plan = ProjectPlan(try request.load(LocalFiles.real.access), on: ground)
        let web = try Validation.service(try #require(plan.services.first))
        let files = (web.configs ?? []) + (web.secrets ?? [])
        let modes = Dictionary(files.map { ($0.target ?? "", $0.mode) }, uniquingKeysWith: { $1 })
        expectEqual(
            modes,
            [
                "/start": "555", "/etc/one.conf": nil, "/run.sh": "755", "/other": nil, "/run/secrets/key": "400",
                "/run/secrets/of": "400",
            ])
        #expect(plan.refused.isEmpty, "\(plan.refused)")
    }

    @Test func `what no node would take is refused before it is sent, and templates have a word`() throws {
        let (plan, _) = try plan(
            """
            name: a
            services:
              a:
                image: a
                hostname: "web-{{.Task.Slot}}"
                depends_on: {b: {condition: service_started, restart: true}}
              b: {image: b, user: "a b"}
            """)
        expectEqual(plan.services[0].hostname, nil)
        expectEqual(plan.services[0].dependsOn, [ServiceDependency(service: "b", restart: true)])
        expectEqual(plan.findings.first { $0.key == "hostname" }?.verdict, .changed)
        #expect(plan.refused.map(\.key) == ["user"] && plan.refused.first?.line == 7, "\(plan.refused)")
    }

    @Test(arguments: [
        ("network_mode: 'container:c'", "network_mode"), ("pid: 'container:c'", "pid"),
        ("network_mode: 'service:b', ports: ['80:80']", "ports"),
        ("ports: ['5000:5000/sctp']", "ports[5000]"), ("tmpfs: ['/run:size=x']", "tmpfs"),
        ("deploy: {placement: {constraints: ['node.zone']}}", "deploy.placement.constraints"),
    ])
    func `what cannot be done is refused by name`(line: String, key: String) throws {
        let (plan, _) = try plan("name: a\nservices:\n  a: {image: a, \(line)}\n  b: {image: b}\n")
        expectEqual(plan.refused.map(\.key), [key], "\(plan.findings)")
        #expect(plan.refused.allSatisfy { !$0.message.isEmpty && $0.line == 3 })
    }

    @Test func `a service can have the network of another, named by its service or its container`() throws {
        let (plan, _) = try plan(
            """
            name: a
            services:
              gluetun_vpn: {image: vpn, container_name: vpn, ports: ['8080:8080']}
              a: {image: a, network_mode: 'service:gluetun_vpn'}
              b: {image: b, network_mode: 'container:vpn', container_name: b}
            """)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(plan.services.map(\.options?.networkOf), [nil, "gluetun-vpn", "gluetun-vpn"])
        expectEqual(plan.services[1].dependsOn, [ServiceDependency(service: "gluetun-vpn", restart: true)])
        _ = try Validation.app(AppSpec(key: ObjectKey(name: plan.app), services: plan.services))
    }

    @Test func `every key of a service that can be read has a word`() {
        for key in Project.Service.everyKey {
            #expect(KeyTable.service[key] != nil || KeyTable.weighed.union(KeyTable.plain).contains(key), "\(key)")
        }
    }

    @Test func `services are on the networks the file says, and on none where it names none`() throws {
        func places(_ networks: String, _ services: String...) throws -> [String] {
            let lines = services.enumerated().map { "  s\($0.offset): {image: x\($0.element)}" }
            let (plan, _) = try plan((["name: p", networks, "services:"] + lines).joined(separator: "\n") + "\n")
            _ = try Validation.app(AppSpec(key: ObjectKey(name: plan.app), services: plan.services))
            return plan.services.map { spec in
                (spec.networks?.joined(separator: " ") ?? "-") + (spec.confined == true ? " alone" : "")
            }
        }
        try expectEqual(places("networks: {}", "", ""), ["-", "-"])
        try expectEqual(places("networks: {}", ", networks: [default]", ""), ["-", "-"])
        try expectEqual(
            places("networks: {a: {}, b: {internal: true}}", ", networks: [a, b]", ", networks: [b]", ""),
            ["p_a p_b", "p_b alone", "p_default"])
        try expectEqual(
            places("networks: {web: {external: true, name: proxy}}", ", networks: {web: {aliases: [x]}}", ""),
            ["proxy", "p_default"])
        try expectEqual(places("networks: {default: {name: shared}}", "", ", network_mode: host"), ["shared", "-"])
    }

    @Test func `names that differ stay apart, and long ones are cut`() {
        expectEqual(ObjectName.make("Web_Server.1"), "web-server-1")
        let other = ObjectName.make("web.server", besides: ["web-server"])
        #expect(other.hasPrefix("web-server-") && other.count <= 40)
        expectEqual(ObjectName.make(String(repeating: "long", count: 20)).count, 40)
        expectEqual(ObjectName.make("___"), "x")
    }

    @Test(arguments: [["app", "deploy"], ["deploy"]])
    func `deploy takes a Compose file as up does, and a name for it`(verb: [String]) async throws {
        let directory = try TemporaryDirectory("deploy-file")
        defer { directory.remove() }
        let file = directory.file("compose.yaml")
        let text = "name: other\nservices:\n  front: {image: nginx}\n  back: {image: nginx, profiles: [all]}\n"
        try Data(text.utf8).write(to: URL(filePath: file))
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
        let result = await hivemind(verb + ["-f", file, "web", "--profile", "all"], daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        try expectEqual(daemon.written.first?.services.map(\.name).sorted(), ["back", "front"])

        let untouched = FakeDaemon()
        let both = await hivemind(verb + ["-f", file, "--replicas", "3"], daemon: untouched)
        #expect(both.status == 2 && both.err.contains("second Compose file") && untouched.log.isEmpty, "\(both)")
    }

    @Test func `up writes one app, says what it changes, and refuses before anything is written`() async throws {
        let directory = try TemporaryDirectory("up")
        defer { directory.remove() }
        func write(_ more: String) throws {
            let text = "name: web\nservices:\n  web: {image: nginx, dns: 127.0.0.1, container_name: front\(more)}\n"
            try Data(text.utf8).write(to: URL(filePath: directory.file("compose.yaml")))
        }
        try write("")
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
        let result = await hivemind("up", directory.path, daemon: daemon)
        #expect(result.status == 0 && result.err.contains("note: web: dns: "), "\(result)")
        let spec = try #require(try daemon.written.first?.services.first)
        expectEqual(spec.labels[OriginLabel.compose], "web")
        expectEqual(spec.aliases?.contains("front"), true)
        try write(", ipc: 'container:c'")
        let strict = FakeDaemon().on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
            .on("GET /v1/apps/web", .problem(Problem(.notFound, "no")))
        let refused = await hivemind("up", directory.path, daemon: strict)
        #expect(refused.status == 2 && refused.err.contains("ipc"), "\(refused)")
        #expect(!strict.log.contains { $0.hasPrefix("PUT") })
        let check = await hivemind("app", "check", directory.path, "-o", "json", daemon: strict)
        #expect(check.status == 2 && check.out.contains(#""verdict": "refused""#), "\(check)")
        let config = await hivemind("app", "config", directory.path, "-o", "json", daemon: strict)
        #expect(config.status == 0 && config.out.contains(#""ipc": "container:c""#), "\(config)")
    }

    @Test func `relative paths begin where --project-directory says`() async throws {
        let (files, project) = (try TemporaryDirectory("files"), try TemporaryDirectory("project"))
        defer {
            files.remove()
            project.remove()
        }
        let text = "services: {web: {image: nginx, volumes: ['./site:/srv']}}\n"
        try Data(text.utf8).write(to: URL(filePath: files.file("compose.yaml")))
        let words = ["-f", files.file("compose.yaml"), "--project-directory"]
        let config = await hivemind(["app", "config", "-o", "json"] + words + [project.path], daemon: FakeDaemon())
        #expect(config.status == 0 && config.out.contains("\"\(project.path)/site\""), "\(config)")
        let nowhere = await hivemind(["app", "config"] + words + [project.file("no")], daemon: FakeDaemon())
        #expect(nowhere.status == 2 && nowhere.err.contains("does not exist"), "\(nowhere)")
    }

    @Test func `a volume the file names is no surprise, though the image's would be called the same`() async throws {
        let directory = try TemporaryDirectory("up-volume")
        defer { directory.remove() }
        func write(_ mounts: String) throws {
            let text = "name: web\nservices: {redis: {image: redis\(mounts)}}\nvolumes: {redis_data: {}}\n"
            try Data(text.utf8).write(to: URL(filePath: directory.file("compose.yaml")))
        }
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded))
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
        try write(", volumes: [redis_data:/data]")
        await expectEqual(hivemind("up", directory.path, daemon: daemon).status, 0)
        // As the daemon writes it.
        let spec = try Validation.service(try #require(try daemon.written.first?.services.first))
        expectEqual(spec.mounts.map(\.source), [.volume("web-redis-data")])

        // The same name, imported anew.
        var (running, planned) = (spec, spec)
        (running.imageDigest, planned.imageDigest) = ("sha256:a", "sha256:a")
        #expect(try SpecChange.ofDeploy(from: [running], to: [planned]).isEmpty)
        planned.imageDigest = "sha256:b"
        try expectEqual(SpecChange.ofDeploy(from: [running], to: [planned]).map(\.to), ["sha256:b"])
    }

    @Test func `a stale plan starts nothing beside a stopped service, and passes no dry run`() async throws {
        let directory = try TemporaryDirectory("up-plan")
        defer { directory.remove() }
        try directory.write("name: web\nservices: {a: {image: a}, b: {image: b, profiles: [x]}}\n", to: "compose.yaml")
        var app = Sample.app(of: ServiceSpec(name: "a", image: "a"), ServiceSpec(name: "b", image: "b"))
        app.services[1].stopped = true
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(app))
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
            .on("POST /v1/apps/web/plan?plan=old", .problem(Problem(.preconditionFailed, "the app was changed")))
        let words = ["up", directory.path, "--plan", "old"]
        for line in [words, words + ["--dry-run"]] {
            let result = await hivemind(line, daemon: daemon)
            expectEqual(result.status, CLIExitStatus.conflict.rawValue, "\(result)")
            #expect(result.err.contains("the app was changed"), "\(result)")
        }
        let forced = await hivemind(words + ["--force-recreate"], daemon: daemon)
        #expect(forced.status == 2 && forced.err.contains("tasks that the plan keeps"), "\(forced)")
    }

    @Test func `a dry run fails where up would refuse, and names a variable that is not set`() async throws {
        let directory = try TemporaryDirectory("up-dry")
        defer { directory.remove() }
        let text = """
            name: web
            services: {a: {image: a, secrets: [s], environment: {A: "$NOT_SET_HERE"}}}
            secrets: {s: {file: none.txt}}
            """
        try directory.write(text, to: "compose.yaml")
        let daemon = FakeDaemon().on("GET /v1/apps/web", .problem(Problem(.notFound, "there is none")))
            .on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
        let result = await hivemind("up", directory.path, "--dry-run", daemon: daemon)
        #expect(result.status == 2 && result.err.contains("nothing would be deployed: secrets.s"), "\(result)")
        #expect(result.err.contains("`NOT_SET_HERE` is not set"), "\(result)")
    }
}
