// SPDX-License-Identifier: Apache-2.0
import APIModel
import Compose
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Projects

/// What mounts of Compose files become.
@Suite struct ProjectVolumeTests {
    private static func plan(
        _ text: String, files: [String: String] = [:], isThisMachine: Bool = false, present: [ServiceSpec] = [],
        existing: Set<String> = [], formerly: [String] = []
    ) throws -> ProjectPlan {
        let directory = try TemporaryDirectory("volumes")
        defer { directory.remove() }
        for (name, content) in files {
            let path = directory.file(name)
            let parent = String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])
            try FileManager.default.createDirectory(atPath: parent, withIntermediateDirectories: true)
            try Data(content.utf8).write(to: URL(filePath: path))
        }
        try directory.write(text, to: "compose.yaml")
        let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        var ground = ProjectPlan.Ground(isThisMachine: isThisMachine, files: .real, present: present)
        (ground.volumes, ground.formerNames) = (existing, formerly)
        return ProjectPlan(project, on: ground)
    }

    private static func sources(_ plan: ProjectPlan) -> [MountSpec.Source] {
        plan.services.flatMap { $0.mounts.map(\.source) }
    }

    @Test func `a renamed app keeps the volumes that it mounts`() throws {
        let text = """
            name: shop
            services: {db: {image: db, volumes: ["data:/data", "log:/log"]}}
            volumes: {data: {}, log: {}}
            """
        let db = ServiceSpec(
            name: "db", image: "db", mounts: [MountSpec(source: .volume("site-data"), target: "/data")])
        let plan = try Self.plan(text, present: [db], existing: ["site-data", "site-log"], formerly: ["site"])
        expectEqual(Self.sources(plan), [.volume("site-data"), .volume("shop-log")])
    }

    @Test func `a volume can opt out of cluster backups, unless a managed database has it`() throws {
        let plan = try Self.plan(
            """
            services:
              web: {image: a, volumes: ["cache:/cache"]}
              db: {image: postgres, volumes: ["rows:/var/lib/postgresql/data"], x-hivemind: {database: postgres}}
            volumes:
              cache: {x-hivemind: {cluster_backup: off}}
              rows: {x-hivemind: {cluster_backup: false}}
            """)
        expectEqual(plan.services.compactMap { $0.automation?.noClusterBackup }, [["/cache"]])
        #expect(plan.findings.contains { $0.verdict == .refused && $0.key == "volumes.rows.x-hivemind.cluster_backup" })
    }

    @Test func `volumes with similar names keep the volumes that hold their data`() throws {
        let both = "name: p\nservices: {a: {image: a, volumes: ['a-b:/1', 'a_b:/2']}}\nvolumes: {a-b: {}, a_b: {}}\n"
        let alone = "name: p\nservices: {a: {image: a, volumes: ['a_b:/2']}}\nvolumes: {a_b: {}}\n"
        func volume(_ text: String, existing: Set<String>) throws -> String? {
            try Self.plan(text, existing: existing).services.first?.volume(at: "/2")
        }
        let separate = try #require(try volume(both, existing: []))
        #expect(separate.hasPrefix("p-a-b-"))
        // Version 0.3.0 gave both the same volume.
        try expectEqual(volume(both, existing: ["p-a-b"]), "p-a-b")
        for text in [both, alone] { try expectEqual(volume(text, existing: ["p-a-b", separate]), separate) }
    }

    @Test func `paths that are called alike have volumes of their own, and what runs keeps its data`() throws {
        let text = """
            name: shop
            services:
              db: {image: postgres, volumes: ["./postgres/data:/data"]}
              cache: {image: redis, volumes: ["./redis/data:/data", "data:/more", "./var/log:/log"]}
              backup: {image: restic, volumes: ["./redis/data:/from"]}
            volumes: {data: {}}
            """
        let fresh = Self.sources(try Self.plan(text))
        expectEqual(
            fresh,
            [
                .volume("shop-postgres-data"), .volume("shop-redis-data"), .volume("shop-data"), .volume("shop-log"),
                .volume("shop-redis-data"),
            ])
        // As it was called when the file had no other one.
        let db = ServiceSpec(
            name: "db", image: "postgres", mounts: [MountSpec(source: .volume("shop-data"), target: "/data")])
        let later = Self.sources(try Self.plan(text, present: [db]))
        expectEqual(later.first, .volume("shop-data"))
        expectEqual(later.dropFirst(), fresh.dropFirst())
    }

    @Test func `a path keeps its volume after down, although another path has the same last name`() throws {
        let text = """
            name: shop
            services:
              db: {image: postgres, volumes: ["./db/data:/data"]}
              cache: {image: redis, volumes: ["./cache/data:/data"]}
            """
        let kept = try Self.plan(text, existing: ["shop-data", "shop-cache-data"])
        expectEqual(Self.sources(kept), [.volume("shop-data"), .volume("shop-cache-data")])
        #expect(kept.refused.isEmpty)
        let unsure = try Self.plan(text, existing: ["shop-data"])
        expectEqual(unsure.refused.first?.message.contains("volume rename shop-data shop-db-data"), true)
    }

    @Test func `down leaves volumes that are called like a path of the project, or are elsewhere`() async throws {
        let directory = try TemporaryDirectory("down")
        defer { directory.remove() }
        let text = """
            name: web
            services: {db: {image: a, volumes: ["./data:/data", "more:/more"]}}
            volumes: {more: {}}
            """
        try directory.write(text, to: "compose.yaml")
        let mounts = [
            MountSpec(source: .bind(directory.file("data")), target: "/data"),
            MountSpec(source: .volume("web-more"), target: "/more"),
        ]
        func volume(_ name: String, _ namespace: String, usedBy: [String]) -> VolumeView {
            var volume = Sample.volume
            (volume.name, volume.namespace, volume.usedBy) = (name, namespace, usedBy)
            return volume
        }
        let volumes = Sample.list(
            volume("web-data", "default", usedBy: []), volume("web-more", "default", usedBy: []),
            volume("web-more", "blue", usedBy: ["web"]))
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(volumes)).on("DELETE /v1/volumes/web-more", .empty)
            .on("GET /v1/whoami", .ok(IdentityView(kind: "token", name: "anna", token: "01", role: "admin")))
            .on(
                "GET /v1/apps/web", .ok(Sample.app(of: ServiceSpec(name: "db", image: "a", mounts: mounts))),
                .problem(Problem(.notFound, "it is gone"))
            )
            .on("GET /v1/apps", .ok(ItemList<AppView>(items: [], index: 1)))
            .on("DELETE /v1/apps/web", .ok(Sample.app(), status: 202))
        let result = await hivemind("down", directory.path, "--volumes", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        expectEqual(daemon.log.filter { $0.hasPrefix("DELETE /v1/volumes") }, ["DELETE /v1/volumes/web-more"])
    }

    @Test func `a project claims only the volumes whose names are derived from its own`() throws {
        let text = """
            name: shop
            services: {db: {image: a, volumes: ["db_data:/data", "shared:/s", "outer:/o", "/cache"]}}
            volumes: {db_data: {}, shared: {name: shop-shared}, outer: {external: true}}
            """
        let claims = VolumeClaims(project: ["shop-db-cache", "shop-db-data"], anonymous: ["shop-db-cache"])
        try expectEqual(Self.plan(text).volumeClaims, claims)
        expectEqual(SentProject.check(ComposeCheckRequest(text: text), volumes: ["outer"]).volumes, claims)
    }

    @Test func `down keeps a volume of the same name that another project owns`() async throws {
        let directory = try TemporaryDirectory("down-owner")
        defer { directory.remove() }
        let text = "name: shop-test\nservices: {a: {image: a, volumes: [data:/d, own:/o]}}\nvolumes: {data: , own: }\n"
        try directory.write(text, to: "compose.yaml")
        let volumes = [("shop-test-data", "shop"), ("shop-test-own", "shop-test")].map { name, project in
            var volume = Sample.volume
            (volume.name, volume.usedBy, volume.project) = (name, [], project)
            return volume
        }
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(ItemList(items: volumes, index: 1)))
            .on("GET /v1/apps", .ok(ItemList<AppView>(items: [], index: 1)))
            .on("DELETE /v1/volumes/shop-test-own", .empty)
        let result = await hivemind("down", directory.path, "--volumes", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("it belongs to project `shop`"), "\(result)")
        expectEqual(daemon.log.filter { $0.hasPrefix("DELETE /v1/volumes") }, ["DELETE /v1/volumes/shop-test-own"])
    }

    @Test func `down succeeds when a one-off container removes itself meanwhile`() async throws {
        let directory = try TemporaryDirectory("down-run")
        defer { directory.remove() }
        try directory.write("name: web\nservices: {a: {image: a}}\n", to: "compose.yaml")
        let service = ServiceSpec(name: "a", image: "a")
        var run = Sample.app(of: RunOf(app: "web", service: "a").spec(from: service, named: "once"))
        run.name = "once"
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(ItemList<VolumeView>(items: [], index: 1)))
            .on("GET /v1/apps/web", .ok(Sample.app(of: service)))
            .on("GET /v1/apps", .ok(Sample.list(run)))
            .on("DELETE /v1/apps/web", .ok(Sample.app(), status: 202))
            .on("DELETE /v1/apps/once", .problem(Problem(.notFound, "no app `once`")))
        let result = await hivemind("down", directory.path, "--no-wait", daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        #expect(daemon.log.contains("DELETE /v1/apps/once"))
    }

    @Test func `down with a profile does not delete the services of other profiles`() async throws {
        let directory = try TemporaryDirectory("down-profile")
        defer { directory.remove() }
        let text = "name: web\nservices: {a: {image: a, profiles: [x]}, b: {image: b, profiles: [z]}}\n"
        try directory.write(text, to: "compose.yaml")
        let app = Sample.app(of: ServiceSpec(name: "a", image: "a"), ServiceSpec(name: "b", image: "b"))
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(ItemList<VolumeView>(items: [], index: 1)))
            .on("GET /v1/apps/web", .ok(app)).on("GET /v1/apps", .ok(ItemList<AppView>(items: [], index: 1)))
            .on("DELETE /v1/apps/web", .ok(app, status: 202))
        let result = await hivemind("down", directory.path, "--profile", "x", "--no-wait", daemon: daemon)
        #expect(result.status != 0 && result.err.contains("`b` belongs to another profile"), "\(result)")
        #expect(!daemon.log.contains("DELETE /v1/apps/web"))
        await expectEqual(hivemind("down", directory.path, "--no-wait", daemon: daemon).status, 0)
    }

    @Test func `a directory with nothing in it is as good as none`() throws {
        let directory = try TemporaryDirectory("void")
        defer { directory.remove() }
        #expect(LocalFiles.real.isVoid(directory.path) && LocalFiles.real.isVoid(directory.file("none")))
        try directory.write("1", to: "a")
        #expect(!LocalFiles.real.isVoid(directory.path) && !LocalFiles.real.isVoid(directory.file("a")))

        let text = "name: a\nservices: {a: {image: a, volumes: ['./data:/data', './conf:/conf']}}\n"
        let plan = try Self.plan(text, files: ["data/in/.gitkeep": "", "conf/.gitkeep": "", "conf/a.conf": "1"])
        expectEqual(Self.sources(plan), [.volume("a-data"), .volume("a-conf")], "\(plan.findings)")
        expectEqual(
            plan.findings.first { $0.key == "volumes[/data]" }?.message.contains("the directory is empty"), true)
        expectEqual(plan.services.first?.configs?.compactMap(\.target).contains("/conf/a.conf"), true)
    }

    @Test func `a volume that is a path of the node is mounted as one`() throws {
        let text = """
            name: a
            services: {a: {image: a, volumes: ["here:/here", "proc:/host"]}}
            volumes:
              here: {driver: local, driver_opts: {type: none, o: bind, device: ./data}}
              proc: {driver_opts: {type: none, o: "bind,ro", device: /proc}}
            """
        let plan = try Self.plan(text, files: ["data/a": "1"], isThisMachine: true)
        #expect(plan.refused.isEmpty && plan.volumes.isEmpty, "\(plan.findings)")
        let mounts = plan.services.first?.mounts ?? []
        expectEqual(mounts.last, MountSpec(source: .bind("/proc"), target: "/host", readOnly: true))
        guard case .bind(let path)? = mounts.first?.source else {
            Issue.record("it is no path: \(mounts)")
            return
        }
        #expect(path.hasSuffix("/data"))
        expectEqual(mounts.count, 2)
        // Docker makes none either.
        try expectEqual(Self.plan(text, isThisMachine: true).refused.map(\.key), ["volumes[/here]"])
        let remote = text.replacing("type: none, o: bind", with: "type: nfs, o: addr=nas")
        try expectEqual(Self.plan(remote).refused.map(\.key), ["volumes.here.driver_opts"])
        let shared = try Self.plan(remote.replacing("./data", with: "':/x'"))
        #expect(shared.refused.isEmpty && shared.volumes.isEmpty, "\(shared.findings)")
        expectEqual(shared.services.first?.mounts.first?.export, NFSExport(server: "nas", path: "/x"))
    }

    @Test func `a tmpfs has the mode, owner and flags that the file gives it`() throws {
        var owned = MountSpec(source: .tmpfs(sizeBytes: 1 << 20), target: "/run", mode: "700")
        owned.flags = ["exec", "uid=999"]
        let text = """
            name: a
            services:
              a:
                image: a
                volumes: [{type: tmpfs, target: /long, tmpfs: {size: 1m, mode: 0700}}]
                tmpfs: ["/plain:mode=700,uid=0", "/run:exec,uid=999,mode=700,size=1m"]
            """
        let plan = try Self.plan(text)
        expectEqual(
            plan.services.first?.mounts,
            [
                MountSpec(source: .tmpfs(sizeBytes: 1 << 20), target: "/long", mode: "700"),
                MountSpec(source: .tmpfs(sizeBytes: nil), target: "/plain", mode: "700"),
                owned,
            ])
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.findings)")
    }

    @Test func `each replica has its own of a volume with its number`() throws {
        let text = """
            name: my_shop
            services: {db: {image: db, volumes: ["data:/data", "more:/more"], deploy: {replicas: 2}}}
            volumes: {data: {name: "data-{replica}"}, more: {name: "My_more"}}
            """
        let plan = try Self.plan(text)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(Self.sources(plan), [.volume("data-{replica}"), .volume("my-more")])
    }
}
