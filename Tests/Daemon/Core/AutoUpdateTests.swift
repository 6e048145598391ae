// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Model
import Store
import TestSupport
import Testing

@testable import Automation
@testable import Backend
@testable import Control
@testable import DaemonSupport
@testable import SimulatedEffects

@Suite struct AutoUpdateTests {
    private static let hour: Int64 = 3_600_000

    private static func service(_ name: String, _ image: String) -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: image)
        spec.automation = ServiceAutomation()
        spec.automation?.autoUpdate = "* * * * *"
        return spec
    }

    @Test func `a check is due for an hour after its time, and a new schedule starts now`() {
        func time(_ hours: Double) -> Timestamp { Timestamp(milliseconds: Int64(hours * Double(Self.hour))) }
        var record = UpdateRecord.following("0 4 * * *", after: nil, now: time(3))
        expectEqual([3.9, 4, 4.9, 5.1, 28].map { record.isDue(now: time($0)) }, [false, true, true, false, true])
        record.fail(Reason(.registryUnreachable, "down"), at: time(4))
        #expect(record.isDue(now: time(4.5)))
        record.finishCheck(at: time(4.5))
        expectEqual(record.nextCheck(now: time(4.6)), time(28))
        #expect(!UpdateRecord.following("0 5 * * *", after: record, now: time(5.5)).isDue(now: time(5.5)))
    }

    @Test(arguments: [
        ("postgres:16", true), ("registry.example:5000/team/mariadb", true), ("valkey/valkey:8", true),
        ("rabbitmq:4", true), ("nginx", false), ("prometheuscommunity/postgres-exporter", false),
    ])
    func `a database is recognised by its image`(image: String, isDatabase: Bool) {
        expectEqual(ServiceSpec(name: "store", image: image).isDatabase, isDatabase)
    }

    @Test func `a database is recognised by its data directory`() {
        let mount = MountSpec(source: .volume("data"), target: "/var/lib/postgresql/data")
        #expect(ServiceSpec(name: "store", image: "team/custom:1", mounts: [mount]).isDatabase)
    }

    @Test func `a route fails an update when it answers worse than before for 20 seconds`() {
        var watch = RouteWatch()
        let rounds: [(second: Int64, web: Int)] = [(0, 1), (15, 2), (16, 0), (35, 1), (36, 1)]
        let failures: [String?] = rounds.map { second, web in
            let now = Timestamp(milliseconds: second * 1000)
            return watch.failure(in: ["web": web, "grpc": 1, "new": 0], before: ["web": 2, "grpc": 1], now: now)
        }
        expectEqual(failures, [nil, nil, nil, nil, "web"])
        expectEqual([200, 302, 401, 403, 404, 503].map { RouteWatch.Answer(status: $0).rawValue }, [3, 3, 3, 2, 2, 1])
    }

    @Test func `services that share an image get one release, and a rollback lasts`() async throws {
        try await withSimulatedNode { node in
            let app = ObjectKey(name: "shop")
            let worker = ServiceSpec(name: "worker", image: "web:1")
            let services = [Self.service("web", "web:1"), worker, Self.service("db", "redis:7")]
            try await node.deploy("shop", services)
            let bad = node.publishNewDigest(of: "web:1")
            node.publishNewDigest(of: "redis:7")
            try await node.checkForUpdates(of: app)
            try await expectEqual(node.services(of: app, running: bad), ["web", "worker"])

            try await node.write(.rollBackApp(RollBackApp(app: app, release: 1)))
            try await node.checkForUpdates(of: app)
            try await expectEqual(node.backend.state.read { try $0.app(app)?.release }, 3)
            let report = try await OutdatedReport(backend: node.backend).list(namespace: nil, app: nil, maxAge: .zero)
            expectEqual(report.items.map(\.hold), [.database, .rolledBack, .rolledBack])

            let good = node.publishNewDigest(of: "web:1")
            try await node.checkForUpdates(of: app)
            try await expectEqual(node.services(of: app, running: good), ["web", "worker"])
        }
    }
}

extension SimulatedNode {
    @discardableResult
    func publishNewDigest(of image: String) -> String {
        let digest = "sha256:" + Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255) })
        runtime.moveTag(image, to: digest)
        return digest
    }

    func services(of app: ObjectKey, running digest: String) async throws -> [String] {
        try await backend.state.read { try $0.services(of: app) }.filter { $0.spec.imageDigest == digest }.map(\.name)
    }

    /// Makes the schedules of an app due, which must be `* * * * *`. Returns when the check and its rollout have ended.
    func checkForUpdates(of app: ObjectKey) async throws {
        @Sendable func records() async throws -> [StoredRecord<ObjectPart, UpdateRecord>] {
            try await backend.state.read { view in
                guard try view.rollout(app: app)?.state != .running else { return [] }
                return try view.list(UpdateRecord.records).filter { $0.key.object == app }
            }
        }
        let before = try await eventually("\(app) is settled") { () -> [StoredRecord<ObjectPart, UpdateRecord>]? in
            let found = try await records()
            return found.isEmpty ? nil : found
        }
        let began = Clock.now()
        let items = try before.map { record in
            var value = record.value
            value.checkedAt = Timestamp(milliseconds: 0)
            return try UpdateRecord.records.put(record.key, value)
        }
        try await write(.changeRecords(ChangeRecords(items)))
        backend.controllers.wake(UpdateController.self, app)
        // If the controller has just replaced the records, the next minute makes them due.
        try await eventually("\(app) is checked", within: .seconds(120)) { () -> Bool in
            let found = try await records()
            return !found.isEmpty && found.allSatisfy { $0.value.checkedAt >= began }
        }
    }
}
