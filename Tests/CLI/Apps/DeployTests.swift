// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import Console

struct DeployTests {
    static let put = "PUT /v1/apps/web"
    static let tasksPath = "GET /v1/tasks?app=web&all=true"

    /// A daemon that accepted a change of an app, its first deploy if it is new, whose operation goes through the states
    /// given.
    static func daemon(_ states: RolloutView..., isNew: Bool = true) -> FakeDaemon {
        let daemon = FakeDaemon()
            .on(put, .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
            .on(tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa", createdAt: FakeTerminal.now))))
        for state in states { daemon.on("GET /v1/operations/op1", .ok(Sample.operation(state))) }
        if isNew { daemon.on("GET /v1/apps/web", .problem(Problem(.notFound, "no app `web`"))) }
        return daemon.on("GET /v1/apps/web", .ok(Sample.app()))
    }

    /// One of each that makes a service; an update takes the same.
    static let everyFlag = [
        "--image", "nginx:1.27", "--replicas", "3", "--port", "8080:80", "-p", "53/udp", "--volume", "data:/data:ro",
        "-v", "./www:/www", "--tmpfs", "/tmp:size=64m", "--env", "A=1", "-e", "TOKEN", "--env-file", "my.env", "--cpu",
        "0.5", "--memory", "256m", "--reserve-cpu", "0.25", "--reserve-memory", "64m", "--pids", "100", "--restart",
        "on-failure", "--user", "1000:1000", "--workdir", "/w", "--hostname", "h", "--entrypoint", "/bin/sh", "--label",
        "tier=front", "--read-only", "--cap-add", "net_admin", "--cap-drop", "all", "--stop-signal", "quit",
        "--reload-signal", "hup",
        "--stop-timeout", "1m30s", "--no-new-privileges", "--endpoint-mode", "dnsrr", "--constraint",
        "node.labels.zone == eu", "--spread",
        "rack", "--toleration", "slow", "--max-per-node", "2", "--health-http", "/healthz", "--secret", "db",
        "--secret", "db:env:DB", "--config", "site:/etc/site", "--sysctl", "net.core.somaxconn=9", "--ulimit",
        "nofile=1:2", "--add-host", "a:host-gateway", "--device", "/dev/null:/dev/nil:r", "--group-add", "7",
        "--privileged", "--gpus", "2", "--reserve-device", "intel.com/npu=all", "--alias", "front", "--depends-on",
        "db:healthy", "--update-parallelism", "2", "--identity", "viewer", "--before-release", "migrate 'the tables'",
        "--before-release-timeout", "20m", "--balance", "source", "--", "-c", "echo --image x",
    ]
    static let surroundings = FakeTerminal.Options(
        environment: ["TOKEN": "secret", "PWD": "/srv"], files: ["my.env": "A=0\nB=2\n"])

    @Test func `every flag becomes its field of the spec`() async throws {
        let daemon = Self.daemon(Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind(
            ["app", "deploy", "web"] + Self.everyFlag, daemon: daemon, options: Self.surroundings)
        expectEqual(result.status, 0, "\(result.err)")
        let request = try #require(try daemon.written.first)
        var expected = ServiceSpec(
            name: "web", image: "nginx:1.27", replicas: 3, entrypoint: ["/bin/sh"], command: ["-c", "echo --image x"],
            environment: ["A": "1", "B": "2", "TOKEN": "secret"], user: "1000:1000", workingDirectory: "/w",
            hostname: "h", labels: ["tier": "front"],
            mounts: [
                MountSpec(source: .volume("data"), target: "/data", readOnly: true),
                MountSpec(source: .bind("/srv/www"), target: "/www"),
                MountSpec(source: .tmpfs(sizeBytes: 64 << 20), target: "/tmp"),
            ],
            ports: [
                PortSpec(hostPort: 8080, containerPort: 80), PortSpec(hostPort: nil, containerPort: 53, protocol: .udp),
            ],
            resources: Resources(
                cpuMillis: 500, memoryBytes: 256 << 20, pidsMax: 100, reservedCpuMillis: 250,
                reservedMemoryBytes: 64 << 20,
                reservedDevices: [
                    DeviceReservation(kind: "intel.com/npu"), DeviceReservation(kind: "nvidia.com/gpu", count: 2),
                ]), restart: .onFailure,
            endpointMode: .dnsrr, readOnlyRoot: true, capabilitiesAdd: ["net_admin"], capabilitiesDrop: ["all"],
            stopSignal: "quit", stopTimeoutMilliseconds: 90_000,
            placement: Placement(
                constraints: ["node.labels.zone == eu"], spread: ["rack"], tolerations: ["slow"], maxReplicasPerNode: 2),
            noNewPrivileges: true, health: HealthCheck(.http(path: "/healthz", port: nil)),
            secrets: [FileSpec(name: "db", target: "/run/secrets/db"), FileSpec(name: "db", variable: "DB")],
            configs: [FileSpec(name: "site", target: "/etc/site")],
            options: ContainerOptions(
                sysctls: ["net.core.somaxconn": "9"], ulimits: ["nofile": ResourceLimit(soft: 1, hard: 2)],
                extraHosts: [ExtraHost(name: "a", address: "host-gateway")], groupAdd: ["7"],
                devices: [DeviceSpec(source: "/dev/null", target: "/dev/nil", permissions: "r")], privileged: true),
            aliases: ["front"], dependsOn: [ServiceDependency(service: "db", condition: .healthy)],
            update: UpdateRules(parallelism: 2), identity: .viewer,
            beforeRelease: ReleaseCommand(command: ["migrate", "the tables"], timeoutMilliseconds: 1_200_000),
            balance: .source)
        expected.reloadSignal = "hup"
        expectEqual(request.services, [expected])
    }

    @Test func `the pace of a release and its canary go to the daemon`() async throws {
        let daemon = Self.daemon(Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind(
            "app", "deploy", "web", "--image", "nginx", "--canary", "10%", "--update-parallelism", "2",
            "--update-delay",
            "1m", "--update-order", "stop-first", "--update-failure-action", "pause", "--update-monitor", "5s",
            "--update-max-failure-ratio", "0.25", daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        let rules = UpdateRules(
            parallelism: 2, delayMilliseconds: 60_000, order: .stopFirst, failureAction: .pause,
            monitorMilliseconds: 5000, maxFailurePermille: 250)
        try expectEqual(
            daemon.written,
            [
                PutAppRequest(services: [ServiceSpec(name: "web", image: "nginx", update: rules)], canary: "10%")
            ])
    }

    private static func route(_ domain: String, app: String, in namespace: String) throws -> WebRouteView {
        WebRouteView(
            address: try WebAddress(domain), namespace: namespace, spec: WebRouteSpec(app: app),
            url: "https://\(domain)", state: .ready, reason: nil, certificateSource: nil, certificateEndsAt: nil,
            createdAt: FakeTerminal.now, version: 1)
    }

    @Test(arguments: ["default", "b"])
    func `a canary without a domain is said not to be judged by its answers`(namespace: String) async throws {
        let route: WebRouteView = try Self.route("a.example.com", app: "web", in: namespace)
        let daemon = Self.daemon(Sample.rollout(.succeeded, updated: 3)).on("GET /v1/routes", .ok(Sample.list(route)))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", "--canary", "1", daemon: daemon)
        let isSaid: Bool = result.err.contains("not by errors and latency")
        expectEqual(result.status, 0, "\(result.err)")
        expectEqual(isSaid, (namespace == "b"), "\(result.err)")
    }

    @Test func `a domain is part of the one request`() async throws {
        let daemon = Self.daemon(Sample.rollout(.succeeded))
        let words = ["app", "deploy", "web", "--image", "nginx", "--domain"]
        await expectEqual(hivemind(words + ["not a domain"], daemon: daemon).status, 2)
        await expectEqual(hivemind(words + ["a.example.com"], daemon: daemon).status, 0)
        try expectEqual(daemon.written.map(\.domains), [["a.example.com"]])
    }

    @Test func `blue-green and the command before a release go to the daemon, and what is kept is said`() async throws {
        var rollout = Sample.rollout(.succeeded, updated: 3)
        rollout.keptUntil = FakeTerminal.now + 300_000
        var app = Sample.app()
        app.rollout = rollout
        let daemon = FakeDaemon().on(Self.put, .ok(app, status: 202, operation: "op1"))
            .on("GET /v1/apps/web", .ok(app)).on(Self.tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/operations/op1", .ok(Sample.operation(rollout)))
        let result = await hivemind(
            "app", "update", "web", "--update-mode", "blue-green", "--keep-old", "10m", "--before-release", "migrate",
            daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        #expect(result.err.contains("hivemind app rollback web"), "\(result.err)")
        let service = try #require(try daemon.written.first?.services.first)
        expectEqual(service.update, UpdateRules(mode: .blueGreen, keepOldMilliseconds: 600_000))
        expectEqual(service.beforeRelease, ReleaseCommand(command: ["migrate"]))
    }

    @Test(arguments: [
        ["--canary", "0"], ["--canary", "100%"], ["--canary", "some"], ["--update-order", "first"],
        ["--update-max-failure-ratio", "2"], ["--update-delay", "5"], ["--update-mode", "green"], ["--keep-old", "x"],
        ["--before-release", "a && b"], ["--before-release", "'a"], ["--before-release", ""],
        ["--before-release-timeout", "1m"],
    ])
    func `a pace that means nothing is refused before anything is asked`(flags: [String]) async {
        let result = await hivemind(["app", "deploy", "web", "--image", "nginx"] + flags)
        #expect(result.status == 2 && result.err.contains(flags[0]), "\(result.err)")
    }

    @Test func `a canary that runs well ends the deploy and says what goes on`() async throws {
        var rollout = Sample.rollout(.running, updated: 1)
        (rollout.canary, rollout.rest) = ("10%", .canary)
        let daemon = FakeDaemon()
            .on(Self.put, .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
            .on(Self.tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa", createdAt: FakeTerminal.now))))
            .on("GET /v1/operations/op1", .ok(Sample.operation(rollout)))
            .on("GET /v1/apps/web", .problem(Problem(.notFound, "no app `web`")))
            .on("GET /v1/apps/web", .ok(Sample.app(rollout: rollout)))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        for words in ["on 1 of 3 replicas", "hivemind rollout promote web", "hivemind rollout abort web"] {
            #expect(result.err.contains(words), "\(result.err)")
        }
    }

    @Test func `a command line of docker run means the same here`() async throws {
        let daemon = Self.daemon(Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind(
            "app", "deploy", "-d", "--name", "web", "--publish", "127.0.0.1:8080:80", "--cpus", "2", "-m", "512MB",
            "--mount", "type=volume,src=data,dst=/data", "--shm-size", "1g", "--pids-limit", "50", "--restart",
            "unless-stopped", "--stop-timeout", "30", "--stop-signal", "37", "--security-opt", "no-new-privileges:true",
            "--expose", "80", "nginx:1.27", "--", "nginx", "-t", daemon: daemon)
        expectEqual(result.status, 0, "\(result.err)")
        let expected = ServiceSpec(
            name: "web", image: "nginx:1.27", command: ["nginx", "-t"],
            mounts: [
                MountSpec(source: .volume("data"), target: "/data"),
                MountSpec(source: .tmpfs(sizeBytes: 1 << 30), target: "/dev/shm"),
            ],
            ports: [PortSpec(hostPort: 8080, containerPort: 80, hostAddress: IPAddress("127.0.0.1"))],
            resources: Resources(cpuMillis: 2000, memoryBytes: 512 << 20, pidsMax: 50), stopSignal: "37",
            stopTimeoutMilliseconds: 30_000, noNewPrivileges: true)
        try expectEqual(daemon.written.first?.services, [expected])
    }

    @Test(arguments: [
        ("--rm", "remove the flag; run `hivemind app rm NAME` to delete the app"), ("-it", "remove the flag"),
        ("--log-driver=syslog", "`hivemind log-target`"), ("--memory-reservation", "--reserve-memory"),
    ])
    func `a flag of Docker without a place here gets told what to write`(flag: String, hint: String) async {
        let result = await hivemind("app", "deploy", "web", "--image", "x", flag)
        expectEqual(result.status, 2)
        #expect(result.err.contains("hint: ") && result.err.contains(hint), "\(result.err)")
    }

    @Test func `a deploy that succeeds says where the app answers`() async throws {
        let daemon = Self.daemon(
            Sample.rollout(.running, updated: 0), Sample.rollout(.running, updated: 2),
            Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind("app", "deploy", "--name", "web", "--image", "nginx", daemon: daemon)
        try expectGolden(result.transcript, "deploy/succeeded.txt")
    }

    @Test func `JSON of a deploy is the app as it is at the end`() async throws {
        let daemon = Self.daemon(Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", "-o", "json", daemon: daemon)
        expectEqual(result.status, 0)
        try expectEqual(JSON.decode(AppView.self, from: Data(result.out.utf8)), Sample.app())
        #expect(!result.err.contains("next:"))
    }

    @Test func `a rolled back deploy ends with 8, its cause and the last log lines`() async throws {
        let reason = Reason(.crashLoop, "exited with code 1 five times", hint: "look at its log")
        let log = (1...3).map {
            AppLogLine(
                task: "kaaaaaaaaaaa", service: "web", at: FakeTerminal.now, stream: .stderr, text: "line \($0)")
        }
        let daemon = Self.daemon(
            Sample.rollout(.running), Sample.rollout(.rolledBack, reason: reason, failedTask: "kaaaaaaaaaaa"))
        daemon.on("GET /v1/apps/web/logs?task=kaaaaaaaaaaa&tail=20", .lines(log))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", daemon: daemon)
        expectEqual(result.status, 8)
        try expectGolden(result.transcript, "deploy/rolled-back.txt")
    }

    @Test func `a failed deploy ends with 9 also when its task has no log`() async throws {
        let reason = Reason(.commandNotFound, "`nope` is not in the image", hint: "mend the command after --")
        let daemon = Self.daemon(Sample.rollout(.failed, reason: reason, failedTask: "kaaaaaaaaaaa"))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", daemon: daemon)
        expectEqual(result.status, 9)
        try expectGolden(result.transcript, "deploy/failed.txt")
    }

    @Test func `a failed deploy has the cause and the fix of its finding`() async {
        let reason = Reason(.waiting, "exit code 127", hint: "allow more time")
        let rollout = Sample.rollout(.failed, reason: reason)
        var finding = Finding(
            "health_program_missing", .app(ObjectKey(name: "web")), "the image has no `curl`", evidence: ["exit 127"],
            fix: "use --health-http")
        finding.failedRelease = rollout.release
        var view = WhyView(kind: "app", name: "web", answer: "failed", items: [])
        view.findings = [Finding("other", .cluster, "unrelated", fix: "no"), finding]
        let daemon = Self.daemon(rollout).on("GET /v1/why/app/web", .ok(view))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx", daemon: daemon)
        expectEqual(result.status, 9)
        #expect(result.err.contains("cause: app web: the image has no `curl`\n  exit 127"))
        #expect(result.err.hasSuffix("hint: use --health-http\n") && !result.err.contains("unrelated"), "\(result)")
    }

    @Test(arguments: [
        Problem.Code.imageNotFound, .imageInvalid, .registryUnreachable, .registryDenied,
    ])
    func `a refused image ends with 8 when the app existed, else with 9`(code: Problem.Code) async {
        for (isExisting, status) in [(true, Int32(8)), (false, 9)] {
            let daemon = FakeDaemon().on(Self.put, .problem(Problem(code, "image `x` is no good", hint: "mend it")))
            if isExisting { daemon.on("GET /v1/apps/web", .ok(Sample.app())) }
            let result = await hivemind("app", "deploy", "web", "--image", "x", daemon: daemon)
            expectEqual(result.status, status)
            #expect(result.err.contains("image `x` is no good\nhint: mend it"))
        }
    }

    @Test func `a port conflict ends with 7 whether or not the app existed`() async {
        let daemon = FakeDaemon().on(Self.put, .problem(Problem(.portConflict, "port 8080 belongs to `api`")))
        let result = await hivemind("app", "deploy", "web", "--image", "x", daemon: daemon)
        expectEqual(result.status, 7)
    }

    @Test func `the time is over: exit 10, the rollout goes on`() async throws {
        let daemon = Self.daemon(Sample.rollout(.running))
        let result = await hivemind("app", "deploy", "web", "--image", "x", "--timeout", "3s", daemon: daemon)
        try expectGolden(result.transcript, "deploy/timeout.txt")
    }

    @Test func `Ctrl-C leaves the rollout going and says so`() async {
        let daemon = Self.daemon(Sample.rollout(.running))
        let result = await hivemind(
            "app", "deploy", "web", "--image", "x", daemon: daemon, options: .init(isInterrupted: true))
        expectEqual(result.status, 130)
        #expect(result.err.contains("continues"))
        #expect(!daemon.log.contains { $0.hasPrefix("DELETE") })
    }

    @Test func `without waiting the operation is shown`() async throws {
        let daemon = Self.daemon(Sample.rollout(.running))
        let result = await hivemind("app", "deploy", "web", "--image", "x", "--no-wait", daemon: daemon)
        try expectGolden(result.transcript, "deploy/no-wait.txt")
        expectEqual(daemon.log, ["GET /v1/apps/web", Self.put, "GET /v1/operations/op1"])
    }

    @Test func `nothing to change is said and waits for nothing`() async {
        let daemon = FakeDaemon().on(Self.put, .ok(Sample.app())).on("GET /v1/apps/web", .ok(Sample.app()))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx:1.27", daemon: daemon)
        expectEqual(result.status, 0)
        #expect(result.err.contains("nothing to change"))
    }

    @Test func `a deploy without changes does not list the tasks of the last rollout`() async {
        var app = Sample.app(rollout: Sample.rollout(.succeeded, updated: 3))
        app.services[0].spec.routes = []
        let reason = Reason(.nodeDown, "its node is not responding")
        let lost = Sample.task("kaaaaaaaaaaa", state: "stopped", reason: reason, createdAt: FakeTerminal.now)
        let daemon = FakeDaemon().on(Self.put, .ok(app)).on("GET /v1/apps/web", .ok(app))
            .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded, updated: 3))))
            .on(Self.tasksPath, .ok(Sample.list(lost)))
        let result = await hivemind("app", "deploy", "web", "--image", "nginx:1.27", daemon: daemon)
        #expect(result.status == 0 && daemon.log.contains("GET /v1/operations/op1"), "\(result)")
        #expect(result.err.contains("nothing to change") && !result.err.contains("not responding"), "\(result)")
    }

    @Test func `a newer deploy that took over ends with 7`() async {
        let daemon = Self.daemon(Sample.rollout(.superseded))
        await expectEqual(hivemind("app", "deploy", "web", "--image", "x", daemon: daemon).status, 7)
    }

    @Test func `a daemon that restarts meanwhile is waited for, one that stays away is an error`() async {
        let away = CLIError(.connection, "the daemon does not run", hint: "start it")
        let back = FakeDaemon().on(Self.put, .ok(Sample.app(), status: 202, operation: "op1"))
            .on(Self.tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/apps/web", .ok(Sample.app()))
        back.fail("GET /v1/operations/op1", away).fail("GET /v1/operations/op1", away)
            .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
        await expectEqual(hivemind("app", "deploy", "web", "--image", "x", daemon: back).status, 0)
        let gone = FakeDaemon().on(Self.put, .ok(Sample.app(), status: 202, operation: "op1"))
            .fail("GET /v1/operations/op1", away)
        await expectEqual(hivemind("app", "deploy", "web", "--image", "x", daemon: gone).status, 3)
    }

    @Test func `a daemon that is upgraded meanwhile may take half a minute, and that is said once`() async {
        let away = CLIError(.connection, "the daemon does not run", hint: "start it")
        let daemon = FakeDaemon().on(Self.put, .ok(Sample.app(), status: 202, operation: "op1"))
            .on(Self.tasksPath, .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/apps/web", .ok(Sample.app()))
        // Half a second apart.
        for _ in 0..<60 { daemon.fail("GET /v1/operations/op1", away) }
        daemon.on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
        let result = await hivemind("app", "deploy", "web", "--image", "x", daemon: daemon)
        let said = result.err.split(separator: "\n").filter { $0.contains(away.message) }
        #expect(result.status == 0 && said.count == 1, "\(result)")
    }

    @Test func `a daemon that stays away ends the waiting after a minute, with what it means`() async {
        let away = CLIError(.connection, "the daemon does not run", hint: "start it")
        let daemon = FakeDaemon().on(Self.put, .ok(Sample.app(), status: 202, operation: "op1"))
            .fail("GET /v1/operations/op1", away)
        let fake = FakeTerminal()
        let result = await hivemind("app", "deploy", "web", "--image", "x", daemon: daemon, fake: fake)
        #expect(result.status == 3 && result.err.contains("did not respond for 60s"), "\(result)")
        #expect(result.err.contains("hint: start it"), "\(result)")
        #expect(fake.terminal(daemon, .init()).elapsed() >= .seconds(60))
    }

    @Test func `of several services each image is shown once`() {
        let specs = ["db:1", "web:2", "web:2"].enumerated().map { ServiceSpec(name: "s\($0)", image: $1) }
        let text = AppText.summary(Sample.app(of: specs[0], specs[1], specs[2])).rendered(.plain)
        expectEqual(
            text.split(separator: "\n").filter { $0.hasPrefix("image:") }.map { $0.split(separator: " ")[1] },
            [
                "db:1", "web:2",
            ])
    }

    @Test(arguments: [Problem.Code.timeout, .noLeader, .busy])
    func `a node that cannot tell for a moment does not end the waiting`(code: Problem.Code) async {
        let behind = APIReply.problem(Problem(code, "this node has not applied entry 12 yet"))
        let daemon = FakeDaemon().on(Self.put, .ok(Sample.app(), status: 202, operation: "op1"))
            .on(Self.tasksPath, behind, .ok(Sample.list(Sample.task("kaaaaaaaaaaa"))))
            .on("GET /v1/apps/web", .ok(Sample.app()))
            .on("GET /v1/operations/op1", behind, .ok(Sample.operation(Sample.rollout(.succeeded))))
        await expectEqual(hivemind("app", "deploy", "web", "--image", "x", daemon: daemon).status, 0)
    }

    @Test func `a deploy that waits for an image says on a terminal how much of it is there`() async {
        let waiting = Sample.task("kaaaaaaaaaaa", state: "preparing", createdAt: FakeTerminal.now)
        func pull(_ image: String, on node: String) -> PullProgress {
            PullProgress(
                node: node, image: image,
                layers: [
                    PullProgress.Layer(digest: "sha256:a", receivedBytes: 10 << 20, sizeBytes: 20 << 20),
                    PullProgress.Layer(digest: "sha256:b", receivedBytes: 24 << 20, sizeBytes: 100 << 20),
                ])
        }
        func daemon() -> FakeDaemon {
            FakeDaemon().on(Self.put, .ok(Sample.app(status: .deploying, ready: 0), status: 202, operation: "op1"))
                .on(Self.tasksPath, .ok(Sample.list(waiting)))
                .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.running))))
                .on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
                .on("GET /v1/apps/web", .problem(Problem(.notFound, "no app `web`")), .ok(Sample.app()))
                .on(
                    "GET /v1/images/pulls?all=true",
                    .ok(Sample.list(pull("nginx:1.27", on: "alpha"), pull("other", on: "alpha"))))
        }
        let line = "  pulling nginx:1.27: 34 of 120 MiB on alpha\n"
        let shown = await hivemind(
            "app", "deploy", "web", "--image", "nginx:1.27", daemon: daemon(), options: .init(isTTY: true))
        #expect(shown.status == 0 && shown.err.contains(line) && !shown.err.contains("pulling other"), "\(shown)")
        let piped = await hivemind("app", "deploy", "web", "--image", "nginx:1.27", daemon: daemon())
        let said = piped.err.split(separator: "\n").filter { $0.contains("pulling") }
        #expect(piped.status == 0 && said == ["  pulling nginx:1.27: 120 MiB on alpha"], "\(piped)")
    }

    @Test func `progress on a terminal renews itself and leaves nothing behind`() async {
        let daemon = Self.daemon(Sample.rollout(.running, updated: 0), Sample.rollout(.succeeded, updated: 3))
        let result = await hivemind(
            "app", "deploy", "web", "--image", "x", daemon: daemon, options: .init(isTTY: true))
        #expect(result.err.contains("web: release 2, 0/3 updated\n"))
        #expect(result.err.contains("\u{1B}[2A\u{1B}[J"))
        #expect(!result.out.contains("updated"))
    }
}
