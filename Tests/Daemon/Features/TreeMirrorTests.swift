// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing
import VolumeDelta

@Suite struct TreeMirrorTests {
    private static func withDirectories(_ body: (_ source: String, _ work: String) throws -> Void) throws {
        let root = "\(FileManager.default.temporaryDirectory.path)/hmt-mirror-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: root) }
        for name in ["source", "work"] {
            try FileManager.default.createDirectory(atPath: "\(root)/\(name)", withIntermediateDirectories: true)
        }
        try body("\(root)/source", "\(root)/work")
    }

    /// The mode, time, number of links and content of each name.
    private static func describe(_ root: String) throws -> [String: String] {
        try FileManager.default.subpathsOfDirectory(atPath: root).reduce(into: [:]) { all, name in
            let found = try FileManager.default.attributesOfItem(atPath: "\(root)/\(name)")
            let content = FileManager.default.contents(atPath: "\(root)/\(name)")?.base64EncodedString()
            let time = (found[.modificationDate] as? Date)?.timeIntervalSince1970
            all[name] = "\([found[.posixPermissions], found[.referenceCount], time, content] as [Any?])"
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
            let file = open(one, O_WRONLY | O_CREAT, 0o644)
            guard file >= 0 else { return }
            pwrite(file, [UInt8](repeating: UInt8(random.next() % 3), count: 5000), 5000, size)
            close(file)
        }
    }

    @Test(arguments: UInt64(1)...3)
    func `the copy equals the source after a complete pass, whatever was interrupted before`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        try Self.withDirectories { source, work in
            let mirror = try TreeMirror(of: source, in: work, bytes: 0)
            for round in 0..<40 {
                for _ in 0..<6 { Self.change(source, &random) }
                var steps = Int(random.next() % 8)
                _ = try? mirror.update(isFrozen: false) {
                    steps -= 1
                    if steps < 0 { throw CancellationError() }
                }
                Self.change(source, &random)
                try mirror.update(isFrozen: true) {}
                let isEqual = try Self.describe(mirror.path) == Self.describe(source)
                #expect(isEqual, "round \(round)")
            }
        }
    }

    @Test func `a second write to a mapped page reaches the copy`() throws {
        try Self.withDirectories { source, work in
            try Data(count: 4096).write(to: URL(filePath: "\(source)/file"))
            let file = open("\(source)/file", O_RDWR)
            defer { close(file) }
            let page = try #require(mmap(nil, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0))
            defer { munmap(page, 4096) }
            page.storeBytes(of: 1, as: UInt8.self)
            // The copy relies on a file's ctime once that is a second old.
            Thread.sleep(forTimeInterval: 1.2)
            let mirror = try TreeMirror(of: source, in: work, bytes: 0)
            try mirror.update(isFrozen: false) {}
            page.storeBytes(of: 2, as: UInt8.self)
            try mirror.update(isFrozen: true) {}
            expectEqual(FileManager.default.contents(atPath: "\(mirror.path)/file")?.first, 2)
        }
    }

    @Test(
        arguments: [
            (["18/docker/PG_VERSION"], .postgres), (["log/archive_status"], .postgres), (["ibdata1"], .mysql),
            (["db/WiredTiger.wt"], .mongo), (["dump.rdb"], .redisSnapshot),
            (["dump.rdb", "appendonlydir/appendonly.aof.1.incr.aof"], .redis), (["PG_notes", "a/b.png"], nil),
        ] as [([String], DatabaseFiles?)])
    func `a database is recognised by its files`(paths: [String], expected: DatabaseFiles?) throws {
        try Self.withDirectories { source, _ in
            for path in paths {
                try FileManager.default.createDirectory(atPath: "\(source)/\(path)", withIntermediateDirectories: true)
            }
            let found = try DatabaseFiles.find(in: source)
            expectEqual(found, expected)
        }
    }
}
