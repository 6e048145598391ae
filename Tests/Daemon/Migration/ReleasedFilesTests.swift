// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@testable import DaemonSupport
@testable import NodeMetrics
@testable import OfflineTools
@testable import Replication

/// Files a released program left beside its state.
@Suite struct ReleasedFilesTests {
    @Test(arguments: Released.versions)
    func `a node's files and a backup of a release are read whole`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let data = directory.file("alpha")
            let node = try NodeFile.read(data)
            expectEqual(node.name, "alpha")
            expectEqual(node.hasLog, true)
            expectEqual(node.joined?.advertise, "198.18.0.1")
            try expectEqual(KnownIncarnations(dataDirectory: data).isKnown(1, incarnation: 1), nil)
            let cluster = try #require(
                PeerConfiguration(try NodeIdentity(dataDirectory: data, name: nil), dataDirectory: data))
            // The stored certificate expires, so it is checked at the time of the state's last change.
            let meta = try await StateMachine(path: directory.file("alpha/state.sqlite")).read { try $0.meta() }
            let then = Date(timeIntervalSince1970: Double(meta.logTime.milliseconds) / 1_000)
            let certificates = try await PeerCertificates.load(cluster.files, name: "alpha", now: then)
            #expect(
                certificates.current.names.contains(PeerConfiguration.uri(clusterID: node.clusterId, node: node.id)))
            #expect(ClusterFiles(dataDirectory: data).clusterKey() != nil)
            let backup = try Restoration.inspect(backup: directory.file("backup"))
            expectEqual(backup.head.version, version)
            expectEqual(backup.head.clusterId, node.clusterId)
        }
    }

    @Test(arguments: Released.versions.dropFirst())
    func `the metrics files of a release are read`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let state = try StateMachine(path: directory.file("alpha/state.sqlite"))
            let end = try await state.read { try $0.meta() }.logTime.milliseconds / 1_000
            let store = MetricStore(directory: directory.file("alpha/\(DaemonConfiguration.metricsDirectoryName)")) {
                Issue.record("\($0)")
            }
            store.open()
            for step: Int64 in [10, 300] {
                let query = MetricQuery(
                    expression: try MetricExpression("hivemind_task_memory_bytes"),
                    span: try MetricSpan(from: end - 900, to: end, step: step, now: end), showsNodes: true)
                let series = try store.series(query, node: "alpha")
                #expect(series.contains { $0.labels["app"] == "web" && $0.values.contains { $0 > 0 } }, "step \(step)")
            }
        }
    }
}
