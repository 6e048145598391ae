// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import Backend

@Suite struct SharedWriteDecisionTests {
    private static let postgresData: String = "/var/lib/postgresql/data"

    private func service(
        _ image: String, at target: String = Self.postgresData, replicas: Int = 2, name: String = "db",
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: image, replicas: replicas)
        spec.mounts = [MountSpec(source: .volume("data"), target: target)]
        change(&spec)
        return spec
    }

    private func writers(_ specs: [ServiceSpec]) -> [FileWriter] {
        specs.flatMap { WritingService($0, of: ObjectKey(name: "shop"), among: specs).writers }
    }

    /// - Parameter hasFiles: the volume has the files of a database.
    private func isRefused(_ after: ServiceSpec..., before: [ServiceSpec] = [], hasFiles: Bool = false) -> Bool {
        let directory = SharedDirectory(storage: .volume(ObjectKey(name: "data")))
        let found = hasFiles ? [DatabaseFiles(engine: "PostgreSQL", directory: directory)] : []
        return !WriterConflict.added(
            by: writers(after), declared: writers(before), running: writers(before), others: [], found: found
        ).isEmpty
    }

    @Test(arguments: [
        ("postgres:15", "/var/lib/postgresql/data"), ("postgres:18", "/var/lib/postgresql"),
        ("registry:5000/bitnami/postgresql:16", "/bitnami/postgresql"), ("mysql:8", "/var/lib/mysql"),
        ("mariadb", "/var/lib/mysql/"), ("mongo:7", "/data/db"), ("redis:7", "/data"), ("valkey/valkey", "/data"),
        ("shop-db:1", "/var/lib/postgresql/data"), ("mcr.microsoft.com/mssql/server", "/var/opt/mssql"),
    ])
    func `two replicas of a database are refused before it has files`(image: String, target: String) {
        #expect(isRefused(service(image, at: target)))
        #expect(!isRefused(service(image, at: target, replicas: 1)))
    }

    @Test func `the files or the command reveal a database in any image`() {
        #expect(!isRefused(service("custom", at: "/srv")))
        #expect(isRefused(service("custom", at: "/srv"), hasFiles: true))
        let script = ["sh", "-c", "chown -R mongo /srv && exec gosu mongo /usr/bin/mongod --dbpath /srv/db"]
        #expect(isRefused(service("custom", at: "/srv") { $0.command = script }))
        #expect(isRefused(service("postgres", at: "/srv") { $0.environment["PGDATA"] = "/srv/main" }))
        #expect(isRefused(service("redis", at: "/data") { $0.command = ["--appendonly", "yes"] }))
    }

    @Test func `replicas that share no data directory are allowed`() {
        #expect(!isRefused(service("postgres") { $0.mounts[0].source = .volume("data-{replica}") }))
        #expect(!isRefused(service("postgres") { $0.mounts[0].readOnly = true }, hasFiles: true))
        #expect(!isRefused(service("postgres") { $0.labels[SharedWriteConsent.label] = "true" }, hasFiles: true))
        #expect(!isRefused(service("redis", at: "/data") { $0.command = ["redis-server", "--save", ""] }))
        let sharingBackups = service("postgres", at: "/backups") {
            $0.mounts.append(MountSpec(source: .volume("own-{replica}"), target: Self.postgresData))
        }
        #expect(!isRefused(sharingBackups, hasFiles: true))
    }

    @Test func `a second service is refused only if it is a server on the same files`() {
        let database = service("postgres", replicas: 1)
        func isRefusedBeside(_ image: String, _ change: (inout ServiceSpec) -> Void = { _ in }) -> Bool {
            isRefused(database, service(image, replicas: 1, name: "other", change), before: [database], hasFiles: true)
        }
        #expect(isRefusedBeside("postgres"))
        #expect(isRefusedBeside("custom"))
        #expect(!isRefusedBeside("postgres") { $0.environment["PGDATA"] = Self.postgresData + "/second" })
        #expect(!isRefusedBeside("postgres") { $0.mounts[0].subPath = "second" })
        #expect(!isRefusedBeside("postgres") { $0.command = ["sh", "-c", "while true; do pg_dump -U postgres; done"] })
        #expect(!isRefusedBeside("pgbackrest/pgbackrest"))
        #expect(!isRefusedBeside("busybox") { $0.command = ["chown", "-R", "999", Self.postgresData] })
        #expect(!isRefusedBeside("nginx") { ($0.mounts[0].target, $0.replicas) = ("/srv", 3) })
        var container = StandaloneSpec(task: TaskID("t1"), node: NodeID("n1"), name: "other")
        #expect(isRefusedBeside("custom") { $0.standalone = container })
        container.removesAtExit = true
        #expect(!isRefusedBeside("custom") { $0.standalone = container })
        #expect(isRefusedBeside("postgres") { $0.standalone = container })
        let unknown = service("custom", at: "/srv", replicas: 1)
        #expect(isRefused(unknown, service("custom", at: "/srv", replicas: 1, name: "twin"), hasFiles: true))
        #expect(!isRefused(unknown, service("alpine", at: "/source", replicas: 1, name: "copy"), hasFiles: true))
    }

    @Test func `a host path is shared only by tasks that can be on one node`() {
        func onHost(replicas: Int = 2, name: String = "db", _ placement: Placement? = nil) -> ServiceSpec {
            service("postgres", replicas: replicas, name: name) {
                $0.mounts[0].source = .bind("/srv/pg")
                $0.placement = placement
            }
        }
        func pinned(to node: String, name: String) -> ServiceSpec {
            onHost(replicas: 1, name: name, Placement(constraints: ["node.hostname == \(node)"]))
        }
        #expect(isRefused(onHost()))
        #expect(!isRefused(onHost(Placement(maxReplicasPerNode: 1))))
        #expect(isRefused(pinned(to: "alpha", name: "a"), pinned(to: "alpha", name: "b")))
        #expect(!isRefused(pinned(to: "alpha", name: "a"), pinned(to: "beta", name: "b")))
    }

    @Test func `an update that overlaps two servers on an NFS export counts as two writers`() {
        func peakConflicts(_ order: UpdateRules.Order?) -> Int {
            let spec = service("postgres", replicas: 1) {
                $0.mounts[0].source = .nfs(NFSExport(server: "nas", path: "/pg"))
                $0.update = UpdateRules(order: order)
            }
            let peak = WritingService(spec, of: ObjectKey(name: "shop"), among: []).peakWriters
            return WriterConflict.all(among: peak, found: []).count
        }
        expectEqual(peakConflicts(.startFirst), 1)
        expectEqual(peakConflicts(nil), 0)
    }

    @Test func `an app can keep and reduce the writers that it has, but not add one`() {
        let three = [service("postgres:15", replicas: 3)]
        #expect(!isRefused(service("postgres:16", replicas: 3), before: three))
        #expect(!isRefused(service("postgres:15", replicas: 2), before: three))
        #expect(isRefused(service("postgres:15", replicas: 4), before: three))
        #expect(!isRefused(service("redis", at: "/data"), before: [service("custom", at: "/data")]))
    }

    @Test(
        arguments: [
            (["PG_VERSION", "global"], "PostgreSQL"), (["pgdata/PG_VERSION", "lost+found"], "PostgreSQL"),
            (["18/docker/PG_VERSION"], "PostgreSQL"), (["ibdata1", "auto.cnf"], "MySQL or MariaDB"),
            (["db/WiredTiger", "log"], "MongoDB"), (["dump.rdb", "nodes.conf"], "Redis"),
            (["dump.rdb", "photo.jpg"], nil), (["backups/PG_VERSION"], nil), (["app.sqlite"], nil), ([], nil),
        ] as [([String], String?)])
    func `the search recognises a data directory`(files: [String], engine: String?) {
        var search = DatabaseSearch()
        var found: DatabaseEngine?
        while found == nil, let path = search.next() {
            let below = files.map(SharedDirectory.parts).filter { $0.starts(with: path) && $0.count > path.count }
            let entries = below.map { parts in
                VolumeFileView(
                    name: parts[path.count], kind: parts.count > path.count + 1 ? .directory : .file, sizeBytes: 0,
                    modifiedAt: Timestamp(milliseconds: 0))
            }
            found = search.note(entries, at: path)
        }
        expectEqual(found?.name, engine)
    }
}
