// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import GRDB
import Model
import Raft
import Store
import TestSupport
import Testing

/// The state, the snapshots and the log of every release open with everything that users stored.
@Suite struct StateMigrationTests {
    private static let old = Array(Released.versions.dropLast())

    /// Each row as its columns, read without the state machine.
    private static func rows(_ path: String) throws -> [String: [[String: DatabaseValue]]] {
        try withFile(path) { db in
            var tables: [String: [[String: DatabaseValue]]] = [:]
            for name in try String.fetchAll(db, sql: "SELECT name FROM sqlite_master WHERE type = 'table'") {
                tables[name] = try GRDB.Row.fetchAll(db, sql: "SELECT * FROM \(name)").map {
                    Dictionary(uniqueKeysWithValues: Array($0))
                }
            }
            return tables
        }
    }

    private static func withFile<Value>(_ path: String, _ body: (Database) throws -> Value) throws -> Value {
        var configuration = Configuration()
        configuration.readonly = true
        return try DatabaseQueue(path: path, configuration: configuration).read(body)
    }

    private static func rise(_ state: StateMachine) throws {
        let now = try state.read { try $0.meta() }.logTime
        for var node in try state.read({ try $0.nodes() }) {
            node.version = BuildInfo.version
            _ = try state.rehearse(.putNode(node), now: now)
        }
        _ = try state.rehearse(.raiseLevel(RaiseLevel(level: .newest)), now: now)
    }

    @Test(arguments: Released.versions)
    func `every row of a release is still there at the newest level`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let path = directory.file("alpha/state.sqlite")
            let before = try Self.rows(path)
            try Self.rise(try StateMachine(path: path))
            let after = try Self.rows(path)
            expectEqual(after["meta"]?.first?["schema_version"], FeatureLevel.newest.rawValue.databaseValue)
            #expect(before.values.count { !$0.isEmpty } >= 15)
            for (table, rows) in before where !["meta", "nodes", "events"].contains(table) {
                let changed = rows.filter { row in
                    // The list of a volume's backups gains their data IDs.
                    let kept = row.filter { $0.key != "files" }
                    return after[table]?.contains { new in kept.allSatisfy { new[$0.key] == $0.value } } != true
                }
                expectEqual(changed, [], "\(table)")
            }
        }
    }

    @Test(arguments: Released.versions)
    func `a converted state has the tables of a new one, and the facts that later levels derive`(version: String)
        async throws
    {
        try await Released.withData(of: version) { directory in
            let state = try StateMachine(path: directory.file("alpha/state.sqlite"))
            let definitions = "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY name"
            let new = try await StateMachine(path: nil).query(definitions).rows
            let converted = try await state.query(definitions).rows
            expectEqual(converted.filter { !new.contains($0) }, [], "a released table has changed")
            expectEqual(new.filter { !converted.contains($0) }, [], "additions belong in `Schema`")
            let (tasks, volumes) = try await state.read { view in
                (try view.apps().flatMap { try view.tasks(app: $0.key) }, try view.volumes())
            }
            #expect(!tasks.isEmpty && tasks.allSatisfy { $0.replica != nil })
            #expect(!volumes.isEmpty && volumes.allSatisfy { $0.data != nil })
        }
    }

    @Test func `the namespace of an old token that may write has a tenant`() async throws {
        try await Released.withData(of: "0.2.0") { directory in
            let path = directory.file("alpha/state.sqlite")
            try await DatabaseQueue(path: path).write { db in
                try db.execute(sql: "INSERT INTO api_tokens VALUES ('t', 't', 'h', 'operator', 'crew', 0, 0, 1)")
            }
            let tenants = try await StateMachine(path: path).query("SELECT namespace FROM tenant_namespaces").rows
            #expect(tenants.contains([.text("crew")]))
        }
    }

    @Test func `the indexes of tables that get rowids keep their columns and order`() async throws {
        try await Released.withData(of: "0.3.0") { directory in
            let path = directory.file("alpha/state.sqlite")
            let sql = """
                SELECT json_array(m.name, c.seqno, c.name, c."desc", instr(m.sql, 'WHERE') > 0)
                FROM sqlite_master m, pragma_index_xinfo(m.name) c WHERE m.type = 'index'
                """
            let before = try Self.withFile(path) { try String.fetchSet($0, sql: sql) }
            try StateMachine(path: path).close()
            #expect(before.count > 40)
            try expectEqual(before.subtracting(Self.withFile(path) { try String.fetchSet($0, sql: sql) }), [])
        }
    }

    /// As after a power cut, which loses the end of the state but not of the log.
    @Test(arguments: Released.versions)
    func `an early snapshot and the rest of the log give what users stored`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let kept = try StateMachine(path: directory.file("alpha/state.sqlite"))
            let end = try await kept.read { try $0.meta() }.appliedIndex
            let store = try SnapshotStore(path: directory.file("alpha/snapshots-manual"))
            let snapshot = try #require(store.snapshots.first)
            let state = try StateMachine(path: nil)
            try expectEqual(state.install(snapshot, from: store), snapshot.meta)
            let rest = try ReleasedStateTests.entries(directory.file("alpha/log")).filter {
                $0.index > snapshot.position.index && $0.index <= end
            }
            #expect(rest.count > 30)
            _ = try state.applyOldEntries(rest)
            for sql in [
                "SELECT namespace, name, release FROM apps",
                "SELECT namespace, app, name, image, replicas FROM services",
                "SELECT namespace, name, node FROM volumes", "SELECT namespace, name, data FROM configs",
                "SELECT * FROM secret_versions", "SELECT id, hash FROM api_tokens", "SELECT id, name FROM nodes",
            ] {
                let ordered = sql + " ORDER BY 1, 2"
                try await expectEqual(state.query(ordered).rows, kept.query(ordered).rows, "\(sql)")
            }
        }
    }

    /// SQLite writes a transaction as pages at the end of its log file, and a crash leaves any beginning of them.
    @Test(arguments: old)
    func `a crash in the conversion leaves the old state, which converts again`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let path = directory.file("alpha/state.sqlite")
            try DatabaseQueue(path: path).close()
            let main = try Data(contentsOf: URL(filePath: path))
            let state = try StateMachine(path: path)
            let log = try Data(contentsOf: URL(filePath: path + "-wal"))
            #expect(log.count > 4_096)
            for cut in [32, log.count / 2, log.count - 100] {
                let copy = directory.file("cut\(cut)")
                try main.write(to: URL(filePath: copy))
                try log.prefix(cut).write(to: URL(filePath: copy + "-wal"))
                let found = try #require(try StateMigration.inspect(file: copy))
                #expect(StateMigration.isOld(level: found.level))
                try expectEqual(StateMachine(path: copy).digest(), state.digest(), "cut at \(cut)")
            }
        }
    }

    @Test(arguments: old)
    func `a preview changes no file`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let path = directory.file("alpha/state.sqlite")
            func contents() -> [Data] {
                ["", "-wal"].map { FileManager.default.contents(atPath: path + $0) ?? Data() }
            }
            let before = contents()
            let digest = try StateMigration.preview(file: path).digest()
            expectEqual(contents(), before)
            try expectEqual(StateMachine(path: path).digest(), digest)
        }
    }

    /// Each node would convert it at another position of the log.
    @Test(arguments: old)
    func `an old snapshot is not accepted from another node, and not offered to one`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let theirs = try SnapshotStore(path: directory.file("alpha/snapshots"))
            let snapshot = try #require(theirs.newest)
            let ours = try SnapshotStore(path: directory.file("ours"))
            #expect(throws: SnapshotError.self) { _ = try SnapshotReceiver(snapshot, into: ours, clusterID: nil) }
            let state = try StateMachine(path: directory.file("new"))
            try state.install(snapshot, from: theirs)
            let taken = try theirs.take(from: state, at: snapshot.createdAt + 1)
            expectEqual(taken.schemaVersion, FeatureLevel.previous.rawValue)
            expectEqual(theirs.newest, taken)
        }
    }
}
