// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Logging
import Model
import Store
import TestSupport
import Testing

@testable import ClusterMembership
@testable import OfflineTools
@testable import Replication

/// The start of this version on the data directory of an old release.
@Suite struct DirectUpgradeTests {
    private static let old = Array(Released.versions.dropLast())

    private static func level(_ file: String) throws -> Int? { try StateMigration.inspect(file: file)?.level }

    @Test(arguments: old)
    func `a single node saves a copy and converts its state, but not during a rolling upgrade`(version: String)
        async throws
    {
        try await Released.withData(of: version) { directory in
            let data = directory.file("alpha")
            let stored = try Self.level(data + "/state.sqlite")
            let error = try #require(throws: (any Error).self) { try DirectUpgrade.refuse(dataDirectory: data) }
            #expect("\(error)".contains("to 0.5.0 first") && "\(error)".contains("single node"))
            _ = try Recovery.survey(dataDirectory: data)
            try expectEqual(Self.level(data + "/state.sqlite"), stored)

            // An earlier attempt was killed after its copy.
            try FileManager.default.createDirectory(
                atPath: "\(data)/\(OldNodeState.copyName)/log", withIntermediateDirectories: true)
            for _ in 0..<2 { try await DirectUpgrade.prepare(try NodeDirectory(data), log: Logger(label: "test")) }
            try expectEqual(Self.level(data + "/state.sqlite"), FeatureLevel.previous.rawValue)
            try expectEqual(Self.level("\(data)/\(OldNodeState.copyName)/state.sqlite"), stored)
            try DirectUpgrade.refuse(dataDirectory: data)
        }
    }

    @Test func `a node that rejoins keeps its rows only until its first snapshot`() async throws {
        try await Released.withData(of: "0.4.0") { directory in
            let data = directory.file("alpha")
            try #require(try OldNodeState(dataDirectory: data)).discard(in: try NodeDirectory(data))
            let state = try StateMachine(path: data + "/state.sqlite")
            let (meta, apps) = try await state.read { (try $0.meta(), try $0.apps()) }
            expectEqual(meta.appliedIndex, 0)
            #expect(!apps.isEmpty && !FileManager.default.fileExists(atPath: data + "/snapshots"))
        }
    }

    @Test func `an old node has ten minutes to return, and only with this version`() throws {
        var meta = try StateMachine(path: nil).read { try $0.meta() }
        var node = NodeRow(
            id: "b", name: "b", address: "192.0.2.2", subnet: AddressRanges.standard.containers, cpuMillis: 1,
            memoryBytes: 1, version: "0.4.0")
        let start = Timestamp(milliseconds: 1_000_000_000)
        #expect(!DirectUpgrade.isAwaited(node, meta, now: start), "there was no recovery")
        (meta.previousClusterID, meta.succeededAt) = ("old", start)
        #expect(DirectUpgrade.isAwaited(node, meta, now: start + 599_000))
        #expect(!DirectUpgrade.isAwaited(node, meta, now: start + 601_000))
        #expect(throws: Problem.self) { try DirectUpgrade.checkReturn(of: node, version: nil) }
        try DirectUpgrade.checkReturn(of: node, version: BuildInfo.version)
        node.liveness = .suspect
        #expect(!DirectUpgrade.isAwaited(node, meta, now: start), "a restore has lost it")
        (node.liveness, node.version) = (.ready, FeatureLevel.previous.release)
        #expect(!DirectUpgrade.isAwaited(node, meta, now: start))
        try DirectUpgrade.checkReturn(of: node, version: nil)
    }
}
