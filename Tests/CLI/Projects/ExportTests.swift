// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import BaseText
import Compose
import Deploys
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import AppCommands
@testable import Console
@testable import Projects

/// Ways out: an app as a Compose file, and what the world can reach.
@Suite struct ExportTests {
    @Test func `Docker gets a number as the mode of a tmpfs, and no tmpfs above mounted files`() {
        let mounts = ["/conf", "/empty"].map {
            MountSpec(source: .tmpfs(sizeBytes: nil), target: $0, readOnly: true, mode: "755")
        }
        let web = ServiceSpec(
            name: "web", image: "x", mounts: mounts, configs: [FileSpec(name: "a", target: "/conf/a")])
        let volumes = ComposeExport(app: "shop", [web]).file.member(["services", "web", "volumes"])
        expectEqual(volumes, [["type": "tmpfs", "target": "/empty", "read_only": true, "tmpfs": ["mode": 0o755]]])
    }

    @Test func `what is exported and read again is the same app`() throws {
        var web = ServiceSpec(
            name: "web", image: "nginx:1.27", replicas: 2, entrypoint: ["/run"], command: ["a $HOME", "b"],
            environment: ["A": "$x", "B": ""], user: "1000:1000", workingDirectory: "/srv", hostname: "h",
            labels: ["tier": "front"],
            mounts: [
                MountSpec(source: .volume("data"), target: "/data"),
                MountSpec(source: .bind("/etc/localtime"), target: "/etc/localtime", readOnly: true),
                MountSpec(source: .tmpfs(sizeBytes: 1 << 20), target: "/t"),
            ], ports: [PortSpec(hostPort: 8080, containerPort: 80, hostAddress: IPAddress("127.0.0.1"))],
            resources: Resources(
                cpuMillis: 250, memoryBytes: 64 << 20, pidsMax: 9, reservedMemoryBytes: 1 << 20,
                reservedDevices: [
                    DeviceReservation(kind: "amd.com/gpu"), DeviceReservation(kind: "intel.com/npu", count: 1),
                    DeviceReservation(kind: "nvidia.com/gpu", names: ["0", "GPU-a"]),
                ]),
            restart: .onFailure, readOnlyRoot: true, capabilitiesAdd: ["CAP_NET_ADMIN"], capabilitiesDrop: ["ALL"],
            stopSignal: "SIGQUIT", stopTimeoutMilliseconds: 1500)
        web.placement = Placement(constraints: ["node.labels.zone == a"], spread: ["rack"], maxReplicasPerNode: 2)
        web.noNewPrivileges = true
        web.attach = .console
        web.health = HealthCheck(.command(["/check", "$1"]), startPeriodMilliseconds: 0)
        web.dependsOn = [ServiceDependency(service: "db", condition: .healthy)]
        web.options = ContainerOptions(
            sysctls: ["net.core.somaxconn": "9"], ulimits: ["nofile": ResourceLimit(soft: 1, hard: -1)],
            shmSize: 1 << 20,
            extraHosts: [ExtraHost(name: "a", address: "host-gateway")], groupAdd: ["7"],
            devices: [DeviceSpec(source: "/dev/null")], privileged: true, hostProcesses: true, logSize: 50 << 20,
            dns: ["192.0.2.53"], dnsSearch: ["lan"], dnsOptions: ["ndots:2"], unconfined: [.seccomp, .systempaths])
        web.secrets = [FileSpec(name: "key", target: "/run/secrets/key")]
        web.networks = ["closed", "proxy", "shop_back"]
        var db = ServiceSpec(name: "db", image: "db", mode: .global)
        (db.networks, db.confined) = (["closed"], true)
        let before = try Validation.app(AppSpec(key: ObjectKey(name: "shop"), services: [web, db]))

        let directory = try TemporaryDirectory("export")
        defer { directory.remove() }
        let text = try JSONText.yaml(ComposeExport(app: "shop", before.services).file)
        try Data(text.utf8).write(to: URL(filePath: directory.file("compose.yaml")))
        let project = try ComposeRequest(environment: ["HOME": "/h"], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        let plan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
        #expect(plan.refused.isEmpty && plan.app == "shop", "\(plan.refused)\n\(text)")
        var after = try Validation.app(AppSpec(key: before.key, services: plan.services))
        // Names it gets as every service of a file does.
        for index in after.services.indices { after.services[index].aliases = nil }
        try expectEqual(SpecChange.between(before.services, after.services), [], "\(text)")
    }

    @Test(arguments: ["${KEY}", "$KEY", "$$KEY", "${KEY:-x}", "$\u{301}{KEY}$"])
    func `no text of an export reads a variable of the shell that deploys it`(text: String) throws {
        var volume = MountSpec(source: .volume("data"), target: "/data/\(text)")
        volume.subPath = "part\(text)"
        var web = ServiceSpec(
            name: "web", image: "web", entrypoint: [text], command: [text], environment: ["A": text],
            workingDirectory: "/srv/\(text)", labels: ["a": text, "<<": text],
            mounts: [volume, MountSpec(source: .bind("/host/\(text)"), target: "/host")])
        web.configs = [FileSpec(name: "shop.motd", target: "/motd\(text)")]
        web.health = HealthCheck(.command([text]))
        web.beforeRelease = ReleaseCommand(command: [text])
        web.options = ContainerOptions()
        web.options?.unsetVariables = ["KEY"]
        let before = try Validation.app(AppSpec(key: ObjectKey(name: "shop"), services: [web]))

        let directory = try TemporaryDirectory("export-variables")
        defer { directory.remove() }
        let yaml = try JSONText.yaml(ComposeExport(app: "shop", before.services, configs: ["shop.motd": text]).file)
        try directory.write(yaml, to: "compose.yaml")
        let project = try ComposeRequest(environment: ["KEY": "stolen"], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        let plan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
        var after = try Validation.app(AppSpec(key: before.key, services: plan.services))
        after.services[0].aliases = nil
        let changes = try SpecChange.between(before.services, after.services)
        expectEqual(changes, [])

        // The escape does not depend on the characters that validation allows in a field.
        (web.user, web.hostname, web.stopSignal, web.aliases) = (text, text, text, [text])
        _ = ComposeExport(app: "shop", [web]).file.mapTexts { value in
            #expect(!value.replacingBytes("$$", with: "").containsBytes("$"), "\(value)")
            return value
        }
    }

    @Test func `an export has what Docker needs: the texts of configs, and files for secrets`() async throws {
        let directory = try TemporaryDirectory("export-files")
        defer { directory.remove() }
        var web = ServiceSpec(
            name: "web", image: "web", mounts: [MountSpec(source: .volume("data-{replica}"), target: "/data")])
        web.configs = [FileSpec(name: "shop.motd", target: "/motd"), FileSpec(name: "site", target: "/site")]
        web.secrets = [FileSpec(name: "shop.key", target: "/run/secrets/key")]
        let texts = ["shop.motd": "costs $5\nnow", "site": "all"]
        let export = ComposeExport(app: "shop", [web], configs: texts)
        #expect(export.secretFiles == ["./secrets/key"] && export.losses.count == 1, "\(export.losses)")
        let text = try JSONText.yaml(export.file)
        #expect(!text.contains("external"), "\(text)")
        try directory.write(text, to: "compose.yaml")
        func plan() throws -> ProjectPlan {
            let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
                .load(LocalFiles.real.access)
            return ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
        }

        // The secret that is there is taken as long as no file says another one.
        let again = try plan()
        #expect(again.refused.isEmpty, "\(again.refused)\n\(text)")
        let service = try #require(again.services.first)
        expectEqual(service.mounts, web.mounts)
        expectEqual(service.secrets, web.secrets)
        expectEqual(Set(service.configs ?? []), Set(web.configs ?? []))
        var given: [String: String] = [:]
        for file in again.files { given[file.name] = String(decoding: file.content.bytes, as: UTF8.self) }
        expectEqual(given, texts)
        // What others have made of a shared config since stays; a cluster without it gets what it said.
        expectEqual(again.files.filter(\.isShared).map(\.name), ["site"])
        let site = try #require(again.files.first { $0.name == "site" })
        for isThere in [true, false] {
            let daemon = FakeDaemon()
            daemon.on("GET /v1/configs/site", isThere ? .ok(Sample.config) : .problem(Problem(.notFound, "no")))
            #expect(try await site.isNew(Client(transport: daemon, namespace: nil)) == !isThere)
        }
        try directory.subdirectory("secrets").write("hidden", to: "key")
        #expect(try plan().files.contains { $0.kind == .secret && $0.name == "shop.key" })
    }

    @Test func `an app of a Compose file goes back to the names that were written there`() throws {
        let directory = try TemporaryDirectory("export-names")
        defer { directory.remove() }
        func services(_ text: String) throws -> [ServiceSpec] {
            try directory.write(text, to: "compose.yaml")
            let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
                .load(LocalFiles.real.access)
            let plan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
            return try plan.services.map { service in
                var marked = service
                marked.labels[OriginLabel.compose] = project.name
                return try Validation.service(marked)
            }
        }
        let before = try services(
            """
            name: my_shop
            services:
              core_api: {image: api, container_name: Front.Door, depends_on: [db]}
              db: {image: db}
              old.web: {image: web, depends_on: {core_api: {condition: service_started}}}
            """)
        let text = try JSONText.yaml(ComposeExport(app: "my-shop", before).file)
        #expect(text.contains("name: my_shop\n") && text.contains("  core_api:\n"), "\(text)")
        try expectEqual(SpecChange.between(before, services(text)), [], "\(text)")
    }

    @Test func `a database that everybody reaches is named, one of the nodes alone is not`() async {
        var app = Sample.app()
        app.ports = [
            PortView(hostPort: 5432, containerPort: 5432, protocol: .tcp, service: "db"),
            PortView(
                hostPort: 6379, containerPort: 6379, protocol: .tcp, service: "cache",
                hostAddress: IPAddress("127.0.0.1")),
        ]
        let result = await hivemind(
            "network", "exposure", daemon: FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app))))
        let lines = result.out.split(separator: "\n")
        #expect(result.status == 0 && lines.count == 3, "\(result)")
        #expect(lines[1].contains("PostgreSQL is open to all clients") && lines[1].contains("127.0.0.1:5432:5432"))
        #expect(lines[2].contains("nodes only") && !lines[2].contains("open"))
    }

    @Test func `domains and apps with the network of their node can be reached, too`() async throws {
        var app = Sample.app()
        app.ports = []
        var service = try #require(app.services.first)
        service.spec.image = "registry.example:5000/team/postgres:16"
        service.spec.options = ContainerOptions(network: .host)
        app.services = [service]
        var spec = WebRouteSpec(app: app.name)
        spec.allow = [IPSubnet("192.0.2.0/24")].compactMap(\.self)
        let route = WebRouteView(
            address: try WebAddress("shop.example.com"), namespace: app.namespace, spec: spec,
            url: "https://shop.example.com", state: .ready, reason: nil, certificateSource: nil, certificateEndsAt: nil,
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app)))
            .on("GET /v1/routes", .ok(Sample.list(route)))
        let result = await hivemind("network", "exposure", daemon: daemon)
        let lines = result.out.split(separator: "\n")
        #expect(result.status == 0 && lines.count == 3, "\(result)")
        #expect(lines.contains { $0.contains("https://shop.example.com") && $0.contains("192.0.2.0/24") }, "\(result)")
        #expect(lines.contains { $0.contains("PostgreSQL may be open to all clients") }, "\(result)")
    }

    @Test func `a database at an unusual port, a port of few nodes and a login are shown as such`() async throws {
        var app = Sample.app(of: ServiceSpec(name: "db", image: "postgres:16"))
        app.ports = [PortView(hostPort: 6000, containerPort: 6000, protocol: .tcp, mode: .host, service: "db")]
        var spec = WebRouteSpec(app: app.name)
        spec.users = "staff"
        let route = WebRouteView(
            address: try WebAddress("shop.example.com"), namespace: app.namespace, spec: spec,
            url: "https://shop.example.com", state: .ready, reason: nil, certificateSource: nil, certificateEndsAt: nil,
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app)))
            .on("GET /v1/routes", .ok(Sample.list(route)))
        let result = await hivemind("network", "exposure", daemon: daemon)
        #expect(result.out.contains("PostgreSQL is open to all clients"), "\(result)")
        #expect(result.out.contains("a node with a replica"), "\(result)")
        #expect(result.out.contains("users listed in secret `staff`"), "\(result)")
        let json = await hivemind("network", "exposure", "-o", "json", daemon: daemon)
        #expect(json.out.contains("\"index\"") && json.out.contains("\"host\""), "\(json)")
    }

    @Test func `a port that a policy keeps to some clients names it, and warns of nobody`() async throws {
        var app = Sample.app()
        app.ports = [PortView(hostPort: 5432, containerPort: 5432, protocol: .tcp, service: "db")]
        let item = NetworkMatrixView.Item(
            namespace: app.namespace, app: app.name, service: "db", callers: [], clients: ["192.0.2.0/24"],
            refusedBy: ["policy `office`"])
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app)))
            .on("GET /v1/network-matrix", .ok(NetworkMatrixView(closedNamespaces: [], items: [item])))
        let result = await hivemind("network", "exposure", daemon: daemon)
        #expect(result.out.contains("192.0.2.0/24 (restricted by policy `office`)"), "\(result)")
        #expect(!result.out.contains("PostgreSQL"), "\(result)")
        let matrix = await hivemind("network", "policy", "matrix", daemon: daemon)
        #expect(matrix.out.contains("no others") && matrix.out.contains("192.0.2.0/24"), "\(matrix)")
    }

    @Test func `a check that the node makes is the same when its export is read again`() throws {
        let directory = try TemporaryDirectory("export-health")
        defer { directory.remove() }
        let probes: [HealthCheck.Probe] = [
            .http(path: "/up?a=$b&c", port: 8080), .http(path: "/", port: nil), .tcp(port: 5432), .tcp(port: nil),
        ]
        for probe in probes {
            var web = ServiceSpec(name: "web", image: "web")
            web.health = HealthCheck(probe, intervalMilliseconds: 2_000)
            let text = try JSONText.yaml(ComposeExport(app: "shop", [web]).file)
            try directory.write(text, to: "compose.yaml")
            let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
                .load(LocalFiles.real.access)
            let plan = ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
            #expect(plan.refused.isEmpty, "\(plan.refused)\n\(text)")
            expectEqual(plan.services.first?.health, web.health, "\(text)")
        }
    }
}
