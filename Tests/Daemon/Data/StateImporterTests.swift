// SPDX-License-Identifier: Apache-2.0
import BackupFormat
import Crypto
import DatabasePlan
import Expectations
import FeatureAPI
import Foundation
import Model
import Replication
import Secrets
import Store
import TestSupport
import Testing

@testable import Backend
@testable import ClusterBackups

/// A backup file and a key bring a lost cluster into a running node.
@Suite struct StateImporterTests {
    private static let url = ObjectKey(namespace: "shop", name: "db.url")
    private static let web = ObjectKey(namespace: "shop", name: "web")
    private static let pattern = ObjectKey(namespace: "shop", name: "db-data-{replica}")

    private let key = ClusterKey()

    /// An app that uses the database of another app, and an unrelated third one.
    private func oldState(in directory: TemporaryDirectory) async throws -> OldState {
        let state = try StateMachine(path: nil)
        try state.raiseToNewestLevel()
        func put(_ spec: ServiceSpec) -> Change {
            .putApp(PutApp(spec: AppSpec(key: ObjectKey(namespace: "shop", name: spec.name), services: [spec])))
        }
        var web = ServiceSpec(name: "web", image: "web:1", mounts: [MountSpec(source: .volume("files"), target: "/f")])
        web.secrets = [FileSpec(name: "db.url", variable: "DATABASE_URL")]
        let text = SecretBytes(Array("postgresql://u:p@db.shop.hive.internal:5432/u".utf8)).base64.text
        var database = DatabaseState(id: "old-id", app: "db", service: "db", synchronous: true)
        (database.systemId, database.holder) = ("7", 1)
        let record = try DatabaseState.records.put(Self.pattern, database, sealed: try key.seal("replication"))
        let changes: [Change] = [
            .putSecret(PutSecret(secret: Self.url, sealedData: try key.seal(text))),
            .putVolume(PutVolume(volume: ObjectKey(namespace: "shop", name: "files"), node: "gone")),
            .putVolume(PutVolume(volume: ObjectKey(namespace: "shop", name: "db-data-1"), node: "gone")),
            put(
                try DatabaseService.expanded(ServiceSpec(name: "db", image: "postgres"), app: "db", isSynchronous: true)
            ),
            put(web), put(ServiceSpec(name: "other", image: "other:1")), .changeRecords(ChangeRecords([record])),
        ]
        for change in changes { _ = try state.rehearse(change, now: Timestamp(milliseconds: 1000)) }
        let bytes = try state.serialized()
        let manifest = #"{"index":7,"schemaVersion":\#(FeatureLevel.newest.rawValue),"bytes":\#(bytes.count)}"#
        let head = BackupHead(clusterId: "old", node: "gone", createdAt: Timestamp(milliseconds: 1), manifest: manifest)
        let content: [UInt8] = Array(BackupFile.mark.utf8) + Array(try JSON.encode(head)) + [10] + bytes
        var hash = SHA256()
        hash.update(data: content)
        try Data(content + BackupFile.sum(hash)).write(to: URL(fileURLWithPath: directory.file("backup")))
        try FileManager.default.createDirectory(atPath: directory.file("scratch"), withIntermediateDirectories: false)
        return try await OldState(backup: directory.file("backup"), scratch: directory.file("scratch"))
    }

    /// The oldest version, because the operator of the database writes the URL again.
    private func importedURL(in namespace: String, _ node: SimulatedNode) async throws -> String {
        let name = ObjectKey(namespace: namespace, name: "db.url")
        let row = try await node.backend.state.read { view in
            let versions = try view.secrets(namespace: namespace, name: "db.url").flatMap(\.versions).map(\.version)
            return try view.secret(name, version: versions.min() ?? 0)
        }
        let responder = SecretResponder(state: node.backend.state, files: node.backend.seal.files)
        return String(decoding: try responder.open(try #require(row)).bytes, as: UTF8.self)
    }

    @Test func `every kind of record is classified`() throws {
        // Kinds that the source names by a constant.
        let constants: [String: String] = [
            "FeatureRecord.resourceKind": "resource", "FeatureRecord.standbyKind": "volume_standby",
            "TokenSession.sources.kind": "oidc_source", "HubSettings.record.kind": "hub",
            "APITokenRow.rotationKind": "token_rotation",
        ]
        // The state machine writes these without a type.
        var declared: Set<String> = ["audit", "horizon"]
        for path in try FileManager.default.subpathsOfDirectory(atPath: Repository.root + "/Sources")
        where path.hasSuffix(".swift") && (path.hasPrefix("Daemon/") || path.hasPrefix("State/")) {
            for rest in try Repository.text("Sources/" + path).components(separatedBy: " RecordType(").dropFirst() {
                let name = String(rest.prefix { $0 != "," }.filter { !$0.isWhitespace && $0 != "\"" })
                declared.insert(constants[name] ?? name)
            }
        }
        let differing = declared.symmetricDifference(RecordImport.byKind.keys)
        #expect(declared.count > 40 && differing.isEmpty, "update RecordImport.list: \(differing.sorted())")
    }

    @Test func `a whole import opens with the new key, and may be repeated`() async throws {
        try await withSimulatedNode { node in
            let (backend, old) = (node.backend, try await oldState(in: node.directory))
            let wrong = StateImporter(backend: backend, old: old, key: ClusterKey(), scope: .everything, id: "r1")
            await #expect(throws: Problem.self) { _ = try await wrong.check() }
            await #expect(throws: Problem.self) { _ = try await wrong.run() }
            let importer = StateImporter(backend: backend, old: old, key: key, scope: .everything, id: "r1")
            let planned = try await importer.check()
            #expect(try await backend.state.read { try $0.apps() }.isEmpty)

            let report = try await importer.run()
            expectEqual(report, planned)
            expectEqual(report.apps.map(\.key.name).sorted(), ["db", "other", "web"])
            let web = try #require(report.apps.first { $0.key == Self.web })
            expectEqual(web.volumes, ["files"])
            expectEqual(web.databases, ["db"])
            #expect(!web.staysStopped)
            expectEqual(web.images.map(\.name), ["web:1"])
            expectEqual(report.volumes.map(\.hasData), [true])
            expectEqual(report.databases.map(\.id), ["old-id"])
            #expect(try await importedURL(in: "shop", node).contains("@db.shop.hive.internal"))
            let record = try #require(try await backend.state.read { try $0.get(DatabaseState.records, Self.pattern) })
            expectEqual(record.value.lost, .imported)
            expectEqual(record.value.holder, nil)
            try expectEqual(backend.seal.files.clusterKey()?.open(record.sealed ?? ""), "replication")

            try await expectEqual(importer.run().apps, report.apps)
            try await expectEqual(backend.state.read { try $0.namespacesHeldByImport() }, ["shop"])
            for _ in 0..<2 { try await ClusterRestores(backend).releaseImport("r1") }
            #expect(try await backend.state.read { try $0.namespacesHeldByImport() }.isEmpty)
        }
    }

    @Test func `the copy of an app gets a database of its own`() async throws {
        try await withSimulatedNode { node in
            let (backend, old) = (node.backend, try await oldState(in: node.directory))
            let scope = StateImporter.Scope.app(Self.web, into: "drill")
            let report = try await StateImporter(backend: backend, old: old, key: key, scope: scope, id: "r1").run()
            expectEqual(report.apps.map(\.key.description).sorted(), ["drill/db", "drill/web"])
            let database = try #require(report.databases.first)
            #expect(database.sourceId == "old-id" && database.id != "old-id" && database.source.namespace == "shop")
            #expect(try await importedURL(in: "drill", node).contains("@db.drill.hive.internal"))
            let stored = try await backend.state.read { try $0.list(DatabaseState.records).complete() }
            expectEqual(stored.map(\.key.namespace), ["drill"])
            expectEqual(stored.map(\.value.id), [database.id])

            let again = StateImporter(backend: backend, old: old, key: key, scope: scope, id: "r2")
            await #expect(throws: Problem.self) { _ = try await again.check() }
        }
    }
}
