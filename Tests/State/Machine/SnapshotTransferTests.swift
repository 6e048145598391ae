// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import GRDB
import Model
import Raft
import Store
import TestSupport
import Testing

/// A snapshot on its way from one node to another.
extension SnapshotTests {
    @Test func `a transfer goes on where it stopped, also after a restart`() throws {
        defer { directory.remove() }
        let state = try largeState()
        let source = try SnapshotStore(path: directory.file("source"))
        let manifest = try source.take(from: state, at: now)
        #expect(manifest.bytes > 3 * UInt64(SnapshotChunk.bytesMax))
        let path = directory.file("target")
        let first = try transfer(manifest, from: source, to: try SnapshotStore(path: path), chunks: 2)
        expectEqual(first.offset, 2 * UInt64(SnapshotChunk.bytesMax))
        expectEqual(code { _ = try first.finish() }, .outOfOrder)
        let reader = try source.reader(of: manifest.name)
        let early = try #require(try reader.chunk(at: 0))
        expectEqual(code { try first.write(early) }, .outOfOrder)
        var flipped = try #require(try reader.chunk(at: first.offset))
        flipped.bytes[77] ^= 1
        expectEqual(code { try first.write(flipped) }, .damaged)
        expectEqual(SnapshotChunk(decoding: flipped.encoded()), nil)

        let target = try SnapshotStore(path: path)
        #expect(target.snapshots.isEmpty, "what is incomplete is not a snapshot")
        let second = try transfer(manifest, from: source, to: target, chunks: 0)
        expectEqual(second.offset, 2 * UInt64(SnapshotChunk.bytesMax))
        let third = try transfer(manifest, from: source, to: target)
        #expect(third.isComplete)
        try expectEqual(third.finish(), manifest)
        expectEqual(target.snapshots, [manifest])
        try expectEqual(SnapshotStore(path: path).snapshots, [manifest])
        let copy = try StateMachine(path: directory.file("copy"))
        try copy.install(manifest, from: target)
        try expectEqual(copy.digest(), state.digest())
    }

    @Test func `another snapshot begins a transfer anew`() throws {
        defer { directory.remove() }
        let state = try largeState()
        let source = try SnapshotStore(path: directory.file("source"))
        let target = try SnapshotStore(path: directory.file("target"))
        let first = try source.take(from: state, at: now)
        _ = try transfer(first, from: source, to: target, chunks: 2)
        _ = try state.apply([Self.input(41)])
        let second = try source.take(from: state, at: now)
        let late = try SnapshotReceiver(first, into: target, clusterID: nil)
        try expectEqual(transfer(second, from: source, to: target, chunks: 0).offset, 0)
        // The one before goes on, to no avail.
        let reader = try source.reader(of: first.name)
        while let chunk = try reader.chunk(at: late.offset) { try late.write(chunk) }
        expectEqual(code { _ = try late.finish() }, .outOfOrder)
        let receiver = try transfer(second, from: source, to: target)
        try expectEqual(receiver.finish(), second)
        // The answer was lost: it is asked for once more.
        let again = try SnapshotReceiver(second, into: target, clusterID: nil)
        #expect(again.isComplete)
        try expectEqual(again.finish(), second)
        expectEqual(target.snapshots, [second])
    }

    @Test func `every kind of damage is refused by name and leaves nothing behind`() throws {
        defer { directory.remove() }
        let state = try largeState()
        let source = try SnapshotStore(path: directory.file("source"))
        let manifest = try source.take(from: state, at: now)
        let part = directory.file("target/incoming.part")
        let target = try SnapshotStore(path: directory.file("target"))
        // One byte in each of many regions: header, schema, inner pages, rows, the end.
        for place in [0, 20, 100, 5_000, Int(manifest.bytes / 2), Int(manifest.bytes) - 1] {
            let receiver = try transfer(manifest, from: source, to: target)
            var bytes = try Data(contentsOf: URL(fileURLWithPath: part))
            bytes[place] ^= 0x10
            try bytes.write(to: URL(fileURLWithPath: part))
            // Opened anew: the first one still has the file that was replaced.
            let again = try SnapshotReceiver(manifest, into: target, clusterID: "cluster-1")
            expectEqual(again.offset, receiver.offset)
            expectEqual(code { _ = try again.finish() }, .damaged, "byte \(place)")
            #expect(!FileManager.default.fileExists(atPath: part))
            #expect(target.snapshots.isEmpty)
        }
        // A file that is sound for its sum and is not inside.
        var bytes = try Data(contentsOf: URL(fileURLWithPath: source.file(of: manifest)))
        for page in stride(from: 4_096, to: bytes.count, by: 4_096) { bytes[page] = 0xEE }
        try expectDamage(in: bytes, manifest)
        try expectDamage(in: Data(repeating: 7, count: 5_000), manifest)
        // One of another index than its manifest says.
        var wrong = manifest
        wrong.position.index += 1
        let receiver = try SnapshotReceiver(wrong, into: target, clusterID: nil)
        let reader = try source.reader(of: manifest.name)
        while let chunk = try reader.chunk(at: receiver.offset) { try receiver.write(chunk) }
        expectEqual(code { _ = try receiver.finish() }, .damaged)
    }

    private func expectDamage(in bytes: Data, _ manifest: SnapshotManifest) throws {
        let target = try SnapshotStore(path: directory.file("target"))
        var claimed = manifest
        claimed.bytes = UInt64(bytes.count)
        claimed.sha256 = try sha256(bytes)
        let receiver = try SnapshotReceiver(claimed, into: target, clusterID: nil)
        while !receiver.isComplete {
            let from = Int(receiver.offset)
            let piece = bytes[from..<min(bytes.count, from + SnapshotChunk.bytesMax)]
            try receiver.write(SnapshotChunk(offset: receiver.offset, bytes: Array(piece)))
        }
        expectEqual(code { _ = try receiver.finish() }, .damaged)
    }

    private func sha256(_ bytes: Data) throws -> [UInt8] {
        let path = try directory.write("", to: "sum")
        try bytes.write(to: URL(fileURLWithPath: path))
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/sha256sum")
        process.arguments = [path]
        let pipe = Pipe()
        process.standardOutput = pipe
        try process.run()
        process.waitUntilExit()
        let text = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self).prefix(64)
        return stride(from: 0, to: 64, by: 2).compactMap { offset in
            let start = text.index(text.startIndex, offsetBy: offset)
            return UInt8(text[start..<text.index(start, offsetBy: 2)], radix: 16)
        }
    }

    @Test func `what may not be received is refused before a byte is written`() throws {
        defer { directory.remove() }
        let source = try SnapshotStore(path: directory.file("source"))
        let target = try SnapshotStore(path: directory.file("target"))
        let manifest = try source.take(from: try state("s", through: 30), at: now)
        expectEqual(code { _ = try SnapshotReceiver(manifest, into: target, clusterID: "cluster-2") }, .foreign)
        var newer = manifest
        newer.schemaVersion = FeatureLevel.newest.rawValue + 1
        expectEqual(code { _ = try SnapshotReceiver(newer, into: target, clusterID: nil) }, .newer)
        expectEqual(
            code { _ = try SnapshotReceiver(manifest, into: target, clusterID: nil, bytesMax: manifest.bytes - 1) },
            .tooLarge)
        var huge = manifest
        huge.bytes = .max
        expectEqual(code { _ = try SnapshotReceiver(huge, into: target, clusterID: nil) }, .tooLarge)
        let free = manifest.bytes * 2
        expectEqual(
            code { _ = try SnapshotReceiver(manifest, into: target, clusterID: nil, freeBytes: free) }, .noSpace)
        _ = try SnapshotReceiver(manifest, into: target, clusterID: nil, freeBytes: manifest.bytes * 11 / 5)
        #expect(target.snapshots.isEmpty)
    }

    @Test func `a manifest with any byte changed or missing is refused`() throws {
        defer { directory.remove() }
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let bytes = try store.take(from: try state("s", through: 30), at: now).encoded()
        for place in bytes.indices {
            var flipped = bytes
            flipped[place] ^= 0x20
            expectEqual(code { _ = try SnapshotManifest(decoding: flipped) }, .damaged, "byte \(place)")
            expectEqual(
                code { _ = try SnapshotManifest(decoding: Array(bytes[..<place])) }, .damaged, "cut at \(place)")
        }
        expectEqual(code { _ = try SnapshotManifest(decoding: bytes + [0]) }, .damaged)
        let huge = [UInt8](repeating: 48, count: SnapshotManifest.encodedBytesMax + 1)
        expectEqual(code { _ = try SnapshotManifest(decoding: huge) }, .damaged)
    }

    @Test func `a file damaged on this disk is found before it is put in force`() throws {
        defer { directory.remove() }
        let store = try SnapshotStore(path: directory.file("snapshots"))
        let manifest = try store.take(from: try state("s", through: 90), at: now)
        var bytes = try Data(contentsOf: URL(fileURLWithPath: store.file(of: manifest)))
        bytes[bytes.count - 100] ^= 1
        try bytes.write(to: URL(fileURLWithPath: store.file(of: manifest)))
        expectEqual(code { try store.verify(manifest) }, .damaged)
        let state = try state("other", through: 10)
        let before = try state.digest()
        expectEqual(code { try state.install(manifest, from: store) }, .damaged)
        try expectEqual(state.digest(), before)
        // Cut short it is not a snapshot any more once the store is opened anew.
        try bytes.dropLast().write(to: URL(fileURLWithPath: store.file(of: manifest)))
        #expect(try SnapshotStore(path: directory.file("snapshots")).snapshots.isEmpty)
    }

    @Test func `what a crash left unfinished is removed and a newer version's files are not`() throws {
        defer { directory.remove() }
        let path = directory.file("snapshots")
        let manifest = try SnapshotStore(path: path).take(from: try state("s", through: 30), at: now)
        for name in ["taking.tmp", "manifest.tmp", "orphan.sqlite", "broken.manifest", "install.tmp"] {
            try directory.write("x", to: "snapshots/\(name)")
        }
        let newer = Array("{\"format\":2}\n".utf8)
        // CRC-32C of that line.
        try directory.write("{\"format\":2}\n\(checksum(newer))\n", to: "snapshots/later.manifest")
        try directory.write("x", to: "snapshots/later.sqlite")
        let store = try SnapshotStore(path: path)
        expectEqual(store.snapshots, [manifest])
        try expectEqual(
            FileManager.default.contentsOfDirectory(atPath: path).sorted(),
            [
                "\(manifest.name).manifest", "\(manifest.name).sqlite", "later.manifest", "later.sqlite",
            ])
    }

    /// Bit by bit, independent of the one under test.
    private func checksum(_ bytes: [UInt8]) -> String {
        var sum: UInt32 = ~0
        for byte in bytes {
            sum ^= UInt32(byte)
            for _ in 0..<8 { sum = sum & 1 == 1 ? sum >> 1 ^ 0x82F6_3B78 : sum >> 1 }
        }
        let text = String(~sum, radix: 16)
        return String(repeating: "0", count: 8 - text.count) + text
    }
}
