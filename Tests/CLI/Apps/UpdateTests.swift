// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import AppCommands
@testable import CommandSupport

/// Nothing of an app is taken away by surprise.
struct UpdateTests {
    /// With something in every corner.
    static let full = ServiceSpec(
        name: "web", image: "nginx:1.27", imageDigest: "sha256:\(String(repeating: "a", count: 64))", replicas: 3,
        command: ["serve"], environment: ["A": "1", "B": "2"], user: "1000", labels: ["tier": "front"],
        mounts: [
            MountSpec(source: .volume("data"), target: "/data"), MountSpec(source: .bind("/srv/www"), target: "/www"),
        ],
        ports: [PortSpec(hostPort: 8080, containerPort: 80), PortSpec(hostPort: 8443, containerPort: 443)],
        resources: Resources(cpuMillis: 500, memoryBytes: 64 << 20), capabilitiesAdd: ["CAP_NET_ADMIN"],
        placement: Placement(constraints: ["node.labels.zone == eu"]), health: HealthCheck(.tcp(port: 80)))

    static func daemon(_ app: AppView) -> FakeDaemon {
        FakeDaemon().on("GET /v1/apps/web", .ok(app)).on(DeployTests.put, .ok(app))
            .on("\(DeployTests.put)?exact_size=true", .ok(app))
    }

    /// Reports what a deploy of `new` takes from `old`.
    private static func daemon(from old: ServiceSpec, to new: ServiceSpec) -> FakeDaemon {
        var app: AppView = Sample.app(of: old)
        var plan = AppPlanView(id: "1", name: "web", namespace: "default", version: 41, services: [], warnings: nil)
        app.losses = DeployLoss.between([old], [new])
        plan.losses = app.losses
        return daemon(app).on("POST /v1/apps/web/plan", .ok(plan))
    }

    /// What `app update web …` makes of a service.
    private func updated(
        _ flags: String..., of spec: ServiceSpec = full, options: FakeTerminal.Options = .init()
    ) async throws -> ServiceSpec {
        let daemon = Self.daemon(Sample.app(of: spec))
        let result = await hivemind(["app", "update", "web"] + flags, daemon: daemon, options: options)
        expectEqual(result.status, 0, "\(result)")
        return try #require(try daemon.written.first?.services.first)
    }

    @Test func `a new image keeps all the rest, and is written over what was read`() async throws {
        let daemon = Self.daemon(Sample.app(of: Self.full))
        let result = await hivemind("app", "update", "web", "--image", "nginx:1.28", daemon: daemon)
        #expect(result.status == 0 && !result.err.contains("warning"), "\(result)")
        var expected = Self.full
        expected.image = "nginx:1.28"
        expected.imageDigest = nil
        try expectEqual(daemon.written, [PutAppRequest(services: [expected])])
        expectEqual(daemon.requests.first { $0.method == "PUT" }?.headers["If-Match"], "\"41\"")
    }

    @Test func `one time of a health check changes alone, and another check keeps the times`() async throws {
        var spec = Self.full
        spec.health = HealthCheck(.tcp(port: 80), intervalMilliseconds: 2000, retries: 7)
        var expected = spec
        expected.health?.timeoutMilliseconds = 1000
        try await expectEqual(updated("--health-timeout", "1s", of: spec), expected)
        expected = spec
        expected.health?.probe = .http(path: "/well", port: 80)
        try await expectEqual(updated("--health-http", ":80/well", of: spec), expected)
        spec.health = nil
        let result = await hivemind(
            "app", "update", "web", "--health-timeout", "1s", daemon: Self.daemon(Sample.app(of: spec)))
        #expect(result.status == 2 && result.err.contains("defines no health check"), "\(result)")
    }

    @Test func `a first health check has the start period that a deploy gives it`() async throws {
        let checks: [HealthCheck?] = [nil, HealthCheck(.disabled)]
        for check in checks {
            var spec = Self.full
            spec.health = check
            let quick: ServiceSpec = try await updated("--health-tcp", "80", "--health-retries", "2", of: spec)
            expectEqual(quick.health?.startPeriodMilliseconds, 0)
            let usual: ServiceSpec = try await updated("--health-tcp", "80", of: spec)
            expectEqual(usual.health?.startPeriodMilliseconds, 60_000)
        }
    }

    @Test func `flags that repeat add, or take the place of what has the same key`() async throws {
        let spec = try await updated(
            "--env", "A=3", "--env", "C=4", "--label", "tier=back", "--port", "8081:80", "--port", "53/udp", "--volume",
            "other:/data:ro", "--tmpfs", "/tmp", "--constraint", "node.labels.zone==us", "--cap-add", "sys_time")
        var expected = Self.full
        expected.environment = ["A": "3", "B": "2", "C": "4"]
        expected.labels = ["tier": "back"]
        expected.ports = [
            PortSpec(hostPort: 8081, containerPort: 80), PortSpec(hostPort: 8443, containerPort: 443),
            PortSpec(hostPort: nil, containerPort: 53, protocol: .udp),
        ]
        expected.mounts[0] = MountSpec(source: .volume("other"), target: "/data", readOnly: true)
        expected.mounts.append(MountSpec(source: .tmpfs(sizeBytes: nil), target: "/tmp"))
        expected.placement = Placement(constraints: ["node.labels.zone == us"])
        expected.capabilitiesAdd = ["CAP_NET_ADMIN", "CAP_SYS_TIME"]
        expectEqual(spec, expected)
    }

    @Test func `every flag of a deploy changes the same of an app that is there`() async throws {
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded))
        _ = await hivemind(
            ["app", "deploy", "web"] + DeployTests.everyFlag, daemon: daemon, options: DeployTests.surroundings)
        let deployed = try #require(try daemon.written.first?.services.first)
        let bare = ServiceSpec(name: "web", image: "old")
        let there = Self.daemon(Sample.app(of: bare))
        _ = await hivemind(
            ["app", "update", "web"] + DeployTests.everyFlag, daemon: there, options: DeployTests.surroundings)
        try expectEqual(there.written.first?.services, [ServiceChange.normalised(deployed)])
        // A field that is new in a service needs a flag above, if it is no matter of Compose files.
        for (old, new) in zip(Mirror(reflecting: bare).children, Mirror(reflecting: deployed).children)
        where ![
            "name", "imageDigest", "imageOwner", "mode", "attach", "networks", "confined", "rollback", "pod",
            "discovery", "automation", "standalone", "routes", "grant", "imageArchitectures",
        ].contains(
            old.label?.filter { $0 != "_" })
        {
            #expect(
                old.value as? AnyHashable != new.value as? AnyHashable, "no flag of `everyFlag` sets \(old.label ?? "")"
            )
        }
    }

    @Test func `what a new app has anyway is set when it is named`() async throws {
        var special = Self.full
        special.restart = .no
        special.endpointMode = .dnsrr
        special.balance = .random
        special.resources.pidsMax = 10
        special.stopTimeoutMilliseconds = 1
        let spec = try await updated(
            "--replicas", "1", "--restart", "always", "--endpoint-mode", "vip", "--balance", "round-robin", "--pids",
            "4096", "--stop-timeout", "10s", "--memory", "0", of: special)
        var expected = Self.full
        expected.replicas = 1
        expected.resources.memoryBytes = nil
        expectEqual(spec, expected)
    }

    @Test func `what is taken away is named`() async throws {
        let spec = try await updated(
            "--env-rm", "A", "--label-rm", "tier", "--port-rm", "8080", "--port-rm", "443/tcp", "--volume-rm", "data",
            "--volume-rm", "/www/", "--constraint-rm", "node.labels.zone", "--cap-rm", "net_admin", "--reset", "cpu",
            "--reset", "command", "--reset", "user", "--reset", "health")
        var expected = ServiceSpec(name: "web", image: "nginx:1.27", replicas: 3, environment: ["B": "2"])
        expected.imageDigest = Self.full.imageDigest
        expected.resources.memoryBytes = 64 << 20
        expectEqual(spec, expected)
    }

    @Test(arguments: [
        (["--env-rm", "C"], "use one of: A, B"), (["--port-rm", "9"], "use one of: 8080:80/tcp, 8443:443/tcp"),
        (["--port-rm", "8080/udp"], "8080:80/tcp"), (["--volume-rm", "dat"], "volume data on /data"),
        (["--spread-rm", "rack"], "no entries of this kind"), (["--reset", "hostname"], "hivemind service info"),
        ([], "--image"),
        (["--yes"], "--image"), (["--service", "db"], "--service: web"),
    ])
    func `an update that says nothing, or takes away what is not there, ends with 2`(
        flags: [String], hint: String
    ) async throws {
        let daemon = Self.daemon(Sample.app(of: Self.full))
        let change = flags.first == "--service" ? ["--image", "x"] : []
        let result = await hivemind(["app", "update", "web"] + flags + change, daemon: daemon)
        #expect(result.status == 2 && result.err.contains(hint), "\(result)")
        #expect(try daemon.written.isEmpty)
    }

    @Test func `one service of several is changed, the others are written back`() async throws {
        let database = ServiceSpec(name: "db", image: "postgres:16"), api = ServiceSpec(name: "api", image: "api:1")
        let daemon = Self.daemon(Sample.app(of: api, database))
        let vague = await hivemind("app", "update", "web", "--memory", "1g", daemon: daemon)
        #expect(vague.status == 2 && vague.err.contains("--service: api, db"), "\(vague)")
        await expectEqual(
            hivemind("app", "update", "web", "--service", "db", "--memory", "1g", daemon: daemon).status, 0)
        var larger = database
        larger.resources.memoryBytes = 1 << 30
        try expectEqual(daemon.written, [PutAppRequest(services: [api, larger])])
    }

    @Test func `whoever was faster is not written over`() async throws {
        let stale = APIReply.problem(Problem(.preconditionFailed, "app `web` has version 42, not 41"))
        var changed = Self.full
        changed.environment["NEW"] = "1"
        let daemon = FakeDaemon()
            .on("GET /v1/apps/web", .ok(Sample.app(of: Self.full)), .ok(Sample.app(of: changed, version: 42)))
            .on(DeployTests.put, stale, .ok(Sample.app(of: changed)))
        await expectEqual(hivemind("app", "update", "web", "--user", "7", daemon: daemon).status, 0)
        changed.user = "7"
        try expectEqual(daemon.written.last?.services, [changed])
        let never = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app(of: Self.full))).on(DeployTests.put, stale)
        await expectEqual(hivemind("app", "update", "web", "--user", "7", daemon: never).status, 7)
        try expectEqual(never.written.count, AppUpdate.attemptsMax)
    }

    @Test func `what a newer daemon knows of a service is not lost through this program`() async throws {
        let known = try String(decoding: JSON.encode(Sample.app(of: Self.full)), as: UTF8.self)
        let newer = known.replacing(#""user":"1000""#, with: #""user":"1000","moon":{"phase":"full"},"sun":null"#)
        let daemon = FakeDaemon().on("GET /v1/apps/web", APIReply(status: 200, body: Array(newer.utf8)))
        let result = await hivemind("app", "update", "web", "--user", "7", daemon: daemon)
        #expect(result.status == 1 && result.err.contains("`moon`"), "\(result)")
        #expect(try daemon.written.isEmpty)
    }

    // MARK: Deploys

    @Test func `a deploy takes away what it does not name, and nothing that it names`() {
        func losses(_ change: (inout ServiceSpec) -> Void) -> [String] {
            var written = Self.full
            change(&written)
            return DeployLoss.between([Self.full], [written]).map { "\($0.kind): \($0.message)" }
        }
        expectEqual(losses { _ in }, [])
        expectEqual(
            losses {
                $0.image = "nginx:1.28"; $0.imageDigest = nil; $0.replicas = 5; $0.environment["C"] = "3"
                $0.user = "7"; $0.mounts[0].readOnly = true; $0.ports[0].hostPort = 8081
            }, [])
        expectEqual(losses { $0.ports[0].hostPort = nil }, [], "the daemon keeps the host port")
        expectEqual(losses { $0.replicas = 1 }, ["replicas: `web` scales down from 3 replicas to 1"])
        expectEqual(losses { $0.ports.removeLast() }, ["port: `web` loses port 8443:443/tcp"])
        expectEqual(losses { $0.mounts.removeFirst() }, ["volume: `web` no longer mounts volume data on /data"])
        expectEqual(losses { $0.mounts[0].source = .volume("new") }, losses { $0.mounts.removeFirst() })
        expectEqual(losses { $0.environment = [:] }, ["variable: `web` loses the environment variables A, B"])
        expectEqual(losses { $0.labels = [:] }, ["setting: `web` loses the label tier"])
        expectEqual(losses { $0.resources.memoryBytes = nil }, ["limit: `web` loses its memory limit"])
        expectEqual(losses { $0.placement = nil }, ["setting: `web` loses its placement constraints"])
        expectEqual(losses { $0.health = nil }, ["setting: `web` loses its health check"])
        expectEqual(losses { $0.command = nil }, ["setting: `web` loses its command"])
        let other = ServiceSpec(name: "db", image: "postgres")
        expectEqual(
            DeployLoss.between([Self.full, other], [Self.full]).map(\.message), ["the app loses its service `db`"])
        var global = other
        global.mode = .global
        expectEqual(
            DeployLoss.between([global], [other]).map(\.message),
            [
                "`db` changes from one replica on every node to 1 replica"
            ])
    }

    @Test func `a declaration ends with its service, unless another service takes it over`() {
        var old = Self.full, automation = ServiceAutomation()
        automation.schedules = [DeclaredSchedule(name: "tidy", schedule: "0 3 * * *")]
        automation.backups = [
            DeclaredBackup(mount: "/data", rule: VolumeBackupRule(schedule: "0 4 * * *", directory: "/b"))
        ]
        automation.standbys = [DeclaredStandby(mount: "/data", everySeconds: 60, failover: .manual)]
        automation.autoscale = AutoscaleRequest(min: 1, max: 3, cpuPercent: 70)
        old.automation = automation
        old.routes = [DeclaredRoute(address: "a.example", spec: WebRouteSpec(app: "web"))]
        expectEqual(
            DeployLoss.between([old], [Self.full]).map(\.kind), [.backup, .standby, .schedule, .autoscaling, .route])
        var renamed = old
        renamed.name = "front"
        expectEqual(DeployLoss.between([old], [renamed]).map(\.kind), [.service, .volume, .volume, .autoscaling])
    }

    private static let short = [
        "app", "deploy", "web", "--image", "nginx:1.28", "--env", "A=secret", "--port", "8081:80",
    ]

    private static let shortSpec: ServiceSpec = ServiceSpec(
        name: "web", image: "nginx:1.28", environment: ["A": "secret"],
        ports: [PortSpec(hostPort: 8081, containerPort: 80)])

    @Test func `without a terminal a deploy warns and goes on`() async throws {
        let daemon = Self.daemon(from: Self.full, to: Self.shortSpec)
        let result = await hivemind(Self.short, daemon: daemon)
        expectEqual(result.status, 0)
        try expectEqual(daemon.written.first?.services.first?.replicas, 1)
        expectEqual(daemon.requests.first { $0.method == "PUT" }?.headers["If-Match"], nil)
        try expectGolden(result.transcript, "deploy/losses.txt")
    }

    @Test func `on a terminal a deploy asks before ports, mounts or replicas go`() async throws {
        let daemon = Self.daemon(from: Self.full, to: Self.shortSpec)
        let no = await hivemind(Self.short, daemon: daemon, options: .init(isTTY: true, answers: ["n"]))
        #expect(no.status == 1 && no.err.contains("deploy `web` anyway? [y/N]"), "\(no)")
        #expect(try daemon.written.isEmpty)
        await expectEqual(hivemind(Self.short + ["--yes"], daemon: daemon, options: .init(isTTY: true)).status, 0)
        await expectEqual(hivemind(Self.short, daemon: daemon, options: .init(isTTY: true, answers: ["y"])).status, 0)
        try expectEqual(daemon.written.count, 2)
        expectEqual(
            daemon.requests.last { $0.method == "PUT" }?.headers["If-Match"], "\"41\"",
            "a yes is about what was shown")
    }

    @Test func `the daemon names the losses, and the flags excuse those that they ask for`() async throws {
        let there = ServiceSpec(name: "web", image: "x", replicas: 5)
        let fewer = DeployLoss.between([there], [ServiceSpec(name: "web", image: "x", replicas: 4)])
        let lesser = [DeployLoss(.setting, service: "web", name: "user", "`web` loses its user")]
        for (losses, flags, isAsked) in [(lesser, [], false), (fewer, [], true), (fewer, ["--replicas", "4"], false)]
            as [([DeployLoss], [String], Bool)]
        {
            var plan = AppPlanView(id: "1", name: "web", namespace: "default", version: 41, services: [], warnings: nil)
            plan.losses = losses
            let daemon = Self.daemon(Sample.app(of: there)).on("POST /v1/apps/web/plan", .ok(plan))
            let result = await hivemind(
                ["app", "deploy", "web", "--image", "y"] + flags, daemon: daemon,
                options: .init(isTTY: true, answers: ["y"]))
            #expect(result.status == 0 && result.err.contains("[y/N]") == isAsked, "\(result)")
            expectEqual(result.err.contains("scales down from 5 replicas to 4"), isAsked, "\(result)")
        }
    }

    @Test func `the command that keeps it all is the one that was typed`() {
        func update(_ words: String...) -> String {
            DeployReview.update(insteadOf: ["app", "deploy"] + words, hidesValues: false)
        }
        expectEqual(update("deploy", "--image", "x:1", "-y"), "app update deploy --image x:1")
        expectEqual(
            update("web", "--constraint", "node.role == voter", "-e", "A=b c", "--", "sh", "-c", "echo 'a' --yes"),
            #"app update web --constraint 'node.role == voter' -e 'A=b c' -- sh -c 'echo '\''a'\'' --yes'"#)
        let flags = "--env A=b --env=C=d -e E=f -eG=h --env HOME --env-file f -- login secret"
        let hidden = DeployReview.update(
            insteadOf: ["app", "deploy", "web"] + flags.split(separator: " ").map(String.init), hidesValues: true)
        expectEqual(
            DeployReview.update(insteadOf: ["deploy", "web", "--image", "x"], hidesValues: false),
            "app update web --image x")
        expectEqual(hidden, "app update web --env A=… --env=C=… -e E=… -eG=… --env HOME --env-file f -- …")
    }
}
