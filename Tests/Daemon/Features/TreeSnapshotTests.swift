// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing
import VolumeDelta

@Suite(.enabled(if: geteuid() == 0, "needs root")) struct TreeSnapshotTests {
    private static func withDirectories(_ body: (_ source: String, _ work: String) throws -> Void) throws {
        let root = "\(FileManager.default.temporaryDirectory.path)/hmt-snapshot-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: root) }
        for name in ["source", "work"] {
            try FileManager.default.createDirectory(atPath: "\(root)/\(name)", withIntermediateDirectories: true)
        }
        try body("\(root)/source", "\(root)/work")
    }

    /// The mode, time, number of links and content of each name.
    private static func describe(_ root: String) throws -> [String: String] {
        try FileManager.default.subpathsOfDirectory(atPath: root).reduce(into: [:]) { all, name in
            var found = stat()
            lstat("\(root)/\(name)", &found)
            let content = FileManager.default.contents(atPath: "\(root)/\(name)").map { Array($0).hashValue }
            all[name] = "\(found.st_mode) \(found.st_nlink) \(found.st_mtim) \(content ?? 0)"
        }
    }

    /// Many of these calls fail, because the names are random.
    private static func change(_ root: String, _ random: inout SeededRandom) {
        func name() -> String {
            let first = "\(root)/\(random.next() % 3)"
            return random.next() % 2 == 0 ? first : "\(first)/\(random.next() % 3)"
        }
        let (one, other) = (name(), name())
        let size = Int(random.next() % 150_000)
        switch random.next() % 9 {
        case 0: mkdir(one, 0o750)
        case 1: rename(one, other)
        case 2: link(one, other)
        case 3: try? FileManager.default.removeItem(atPath: one)
        case 4: truncate(one, size)
        case 5: chmod(one, 0o700)
        default:
            let file = open(one, O_WRONLY | O_CREAT | O_NONBLOCK, 0o644)
            guard file >= 0 else { return }
            pwrite(file, [UInt8](repeating: UInt8(random.next() % 3), count: 5000), 5000, size)
            close(file)
        }
    }

    @Test(arguments: UInt64(1)...3, [false, true])
    func `a snapshot shows its instant, whatever changes before and after`(seed: UInt64, copiesAll: Bool) throws {
        var random = SeededRandom(seed: seed)
        try Self.withDirectories { source, work in
            for round in 0..<8 {
                let work = "\(work)/\(round)"
                mkdir(work, 0o700)
                let snapshot = try TreeSnapshot(of: source, in: work, descriptors: 1000, copiesAll: copiesAll)
                for _ in 0..<12 { Self.change(source, &random) }
                var steps = Int(random.next() % 8)
                _ = try? snapshot.update(isFrozen: false) {
                    steps -= 1
                    if steps < 0 { throw CancellationError() }
                }
                for _ in 0..<4 { Self.change(source, &random) }
                try snapshot.update(isFrozen: true) {}
                let (expected, mount) = (try Self.describe(source), try snapshot.mount())
                for _ in 0..<20 { Self.change(source, &random) }
                let isEqual = try Self.describe("\(mount.path)/data") == expected
                #expect(isEqual, "round \(round)")
                withExtendedLifetime((snapshot, mount)) {}
            }
        }
    }

    @Test func `a mapped file is copied, and a file at rest only when a program opens it for writing`() throws {
        try Self.withDirectories { source, work in
            for name in ["mapped", "resting"] { try Data(count: 4096).write(to: URL(filePath: "\(source)/\(name)")) }
            let file = open("\(source)/mapped", O_RDWR | O_CLOEXEC)
            let page = try #require(mmap(nil, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0))
            defer { munmap(page, 4096) }
            close(file)
            page.storeBytes(of: 1, as: UInt8.self)
            // The snapshot relies on a file's ctime once that is a second old.
            Thread.sleep(forTimeInterval: 1.2)
            let snapshot = try TreeSnapshot(of: source, in: work, descriptors: 100)
            try snapshot.update(isFrozen: false) {}
            page.storeBytes(of: 2, as: UInt8.self)
            try snapshot.update(isFrozen: true) {}
            let mount = try snapshot.mount()
            defer { withExtendedLifetime((snapshot, mount)) {} }
            page.storeBytes(of: 3, as: UInt8.self)
            _ = FileManager.default.contents(atPath: "\(source)/resting")
            expectEqual(try FileManager.default.contentsOfDirectory(atPath: work).count, 1)
            expectEqual(close(open("\(source)/resting", O_WRONLY | O_TRUNC | O_NONBLOCK | O_CLOEXEC)), 0)
            expectEqual(try FileManager.default.contentsOfDirectory(atPath: work).count, 2)
            expectEqual(FileManager.default.contents(atPath: "\(mount.path)/data/mapped")?.first, 2)
            expectEqual(FileManager.default.contents(atPath: "\(mount.path)/data/resting")?.count, 4096)
        }
    }

    @Test func `a file that is older than the baseline has no guard, and is never read with newer content`() throws {
        try Self.withDirectories { source, work in
            for name in ["changed", "same"] { try Data(count: 4096).write(to: URL(filePath: "\(source)/\(name)")) }
            Thread.sleep(forTimeInterval: 1.2)
            let baseline = try TreeSnapshot(of: source, in: work, descriptors: 9).update(isFrozen: true) {}
                .settledBefore
            let snapshot = try TreeSnapshot(of: source, in: work, baseline: baseline, descriptors: 9)
            try snapshot.update(isFrozen: true) {}
            let mount = try snapshot.mount()
            defer { withExtendedLifetime((snapshot, mount)) {} }
            try Data([1]).write(to: URL(filePath: "\(source)/changed"))
            expectEqual(FileManager.default.contents(atPath: "\(mount.path)/data/same")?.count, 4096)
            expectEqual(FileManager.default.contents(atPath: "\(mount.path)/data/changed"), nil)
        }
    }

    @Test func `a file that changes without a copy cannot be read`() throws {
        try Self.withDirectories { source, work in
            try Data(count: 4096).write(to: URL(filePath: "\(source)/file"))
            let snapshot = try TreeSnapshot(of: source, in: work, descriptors: 100)
            try snapshot.update(isFrozen: true) {}
            let mount = try snapshot.mount()
            defer { withExtendedLifetime((snapshot, mount)) {} }
            rmdir(work)
            expectEqual(close(open("\(source)/file", O_WRONLY | O_CLOEXEC)), 0)
            expectEqual(FileManager.default.contents(atPath: "\(mount.path)/data/file"), nil)
            #expect(mount.loss?.reason.message.hasPrefix("`file` changed before it was read") == true)
        }
    }
}
