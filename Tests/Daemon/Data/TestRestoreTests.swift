// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import DaemonSupport
@testable import SimulatedEffects
@testable import VolumeData

@Suite struct TestRestoreTests {
    private static func member(
        _ name: String, _ content: String, kind: String = "0", mode: String = "0000644", time: String = "1"
    ) -> [UInt8] {
        var header = [UInt8](repeating: 0, count: 512)
        let size = String(content.utf8.count, radix: 8)
        let fields: [(Int, String)] = [
            (0, name), (100, mode), (124, String(repeating: "0", count: 11 - size.count) + size), (136, time),
            (156, kind),
        ]
        for (offset, text) in fields { header.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8) }
        let padding = [UInt8](repeating: 0, count: (512 - content.utf8.count % 512) % 512)
        return header + Array(content.utf8) + padding
    }

    private static func summary(_ members: [UInt8]..., piece: Int = 4_096) -> TarSummary {
        let stream: [UInt8] = members.flatMap { $0 } + [UInt8](repeating: 0, count: 1_024)
        var summary = TarSummary()
        for start in stride(from: 0, to: stream.count, by: piece) {
            summary.take(Array(stream[start..<min(start + piece, stream.count)]))
        }
        return summary
    }

    @Test func `restored files are the same whatever their times and attributes, and in nothing else`() {
        let (one, two) = (Self.member("a", "1"), Self.member("b", String(repeating: "2", count: 700)))
        let original = Self.summary(one, two)
        let label = Self.member("pax", "25 SCHILY.xattr.user.a=b\n", kind: "x")
        let later = Self.summary(label, Self.member("a", "1", time: "2"), two, piece: 7)
        expectEqual(original.entries, 2)
        expectEqual(later.entries, 2)
        expectEqual(later.digest, original.digest)
        let others: [TarSummary] = [
            Self.summary(two), Self.summary(Self.member("a", "x"), two), Self.summary(Self.member("c", "1"), two),
            Self.summary(Self.member("a", "1", mode: "0000600"), two),
            Self.summary(Self.member("pax", "13 path=long\n", kind: "x"), one, two),
        ]
        for other in others { #expect(other.digest != original.digest) }
    }

    @Test func `a namespace measures one volume at a time, and delays no other`() async throws {
        try await withTemporaryDirectory("walks") { directory async throws in
            let volumes = SimulatedVolumes(directory: directory.path), hasEnded = Noted<Bool>(false)
            let (busy, other) = (ObjectKey(namespace: "walker", name: "a"), ObjectKey(namespace: "idler", name: "a"))
            for key in [busy, other] { _ = try await volumes.ensure(key) }
            let slot = try await VolumeData.NodeVolumes.walks.take(for: busy.namespace, within: nil)
            let waiting = Task {
                defer { hasEnded.value = true }
                return try await volumes.usedBytesInTurn(busy)
            }
            try await eventually("the measurement waits") { VolumeData.NodeVolumes.walks.waitingCount > 0 }
            try await expectEqual(volumes.usedBytesInTurn(other), 0)
            #expect(!hasEnded.value)
            slot.release()
            try await expectEqual(waiting.value, 0)
        }
    }

    @Test func `only scratch volumes count as left over`() {
        #expect(ScratchVolumes.isLeftover(ObjectKey(namespace: "hivemind-scratch", name: "test-restore-x-1")))
        #expect(ScratchVolumes.isLeftover(ObjectKey(namespace: "hivemind-scratch", name: "snapshot-x-1")))
        #expect(!ScratchVolumes.isLeftover(ScratchVolumes.newKey(for: .snapshot)))
        #expect(!ScratchVolumes.isLeftover(ObjectKey(name: "test-restore-x-1")))
        #expect(!ScratchVolumes.isLeftover(ObjectKey(namespace: "hivemind-scratch", name: "data")))
    }
}

@Suite struct FailedRestoreTests {
    private static let key: ObjectKey = ObjectKey(name: "data")

    /// Restores a file into a volume that is on no node. The state rejects the commit, as it lists no restore.
    private static func failCommit(on node: SimulatedNode) async throws -> (VolumeRestorer, SimulatedVolumes) {
        let volumes = SimulatedVolumes(directory: node.directory.file("restored"))
        let restorer = VolumeRestorer(
            node: node.backend.identity.id, core: node.backend.core, runtime: node.runtime, volumes: volumes,
            log: SimulatedNode.quiet)
        try await node.write(.putVolume(PutVolume(volume: key, node: nil)))
        let staged: String = try await volumes.stage(key)
        try Data("restored".utf8).write(to: URL(fileURLWithPath: staged + "/file"))
        await #expect(throws: Problem.self) { try await restorer.commitStaged(key, as: DataLabel(DataID("d1"))) }
        try await expectEqual(volumes.inspect(key)?.hasFiles, true)
        return (restorer, volumes)
    }

    @Test func `a rejected commit leaves no files of a volume that is on no node`() async throws {
        try await withSimulatedNode { node async throws in
            let (restorer, volumes) = try await Self.failCommit(on: node)
            await restorer.abandon(Self.key)
            #expect(try await volumes.list().isEmpty)
        }
    }

    @Test func `a deletion that fails is repeated after the state has forgotten the restore`() async throws {
        try await withSimulatedNode { node async throws in
            let (restorer, volumes) = try await Self.failCommit(on: node)
            var faults = Faults()
            faults.fail(.deleteVolume, with: Reason(.volumeFailed, "input/output error"))
            volumes.setFaults(faults)
            await restorer.abandon(Self.key)
            try await expectEqual(volumes.list(), [Self.key])
            _ = try await restorer.tidy()
            #expect(try await volumes.list().isEmpty)
        }
    }

    @Test func `the files stay while a commit can take effect, and after it has`() async throws {
        try await withSimulatedNode { node async throws in
            let (restorer, volumes) = try await Self.failCommit(on: node)
            // As after a timeout: the state lists the restore, and the node does not learn the commit's result.
            for step in [RestoreVolume.Step.begin, .commit] {
                let change = RestoreVolume(volume: Self.key, node: node.backend.identity.id, step: step)
                try await node.write(.restoreVolume(change))
                _ = try await restorer.tidy()
                try await expectEqual(volumes.inspect(Self.key)?.hasFiles, true)
            }
            await restorer.abandon(Self.key)
            try await expectEqual(volumes.inspect(Self.key)?.hasFiles, true)
        }
    }
}
