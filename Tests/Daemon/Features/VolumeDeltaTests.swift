// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing
import VolumeDelta

@Suite struct VolumeDeltaTests {
    private static func contents(_ path: String) throws -> [String: Data] {
        try FileManager.default.contentsOfDirectory(atPath: path).reduce(into: [:]) {
            $0[$1] = FileManager.default.contents(atPath: "\(path)/\($1)")
        }
    }

    private static func change(_ path: String, _ random: inout SeededRandom) throws {
        let (one, other) = ("\(path)/\(random.next() % 4)", "\(path)/\(random.next() % 4)")
        let old = FileManager.default.contents(atPath: one)
        var data = old ?? Data()
        let size = Int(random.next() % 100_000)
        switch random.next() % 8 {
        case 0 where old != nil: return try FileManager.default.removeItem(atPath: one)
        case 1 where old != nil && !FileManager.default.fileExists(atPath: other):
            return try FileManager.default.moveItem(atPath: one, toPath: other)
        case 2: data = data.prefix(size)
        case 3: data.resetBytes(in: 0..<min(size, data.count))
        default: data += Data(repeating: UInt8(random.next() % 3), count: size)
        }
        try data.write(to: URL(filePath: one), options: random.next() % 4 == 0 ? .atomic : [])
    }

    @Test(arguments: UInt64(1)...3)
    func `after any interruption the standby has the last committed instant of all volumes`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let root = "\(FileManager.default.temporaryDirectory.path)/hmt-delta-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: root) }
        let ids = ["a", "b"], paths = ids.map { "\(root)/\($0)" }
        for path in paths { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }
        let store = CopyStore(path: "\(root)/store")
        var committed: [[String: Data]] = []
        func write() throws { for path in paths + paths { try Self.change(path, &random) } }
        for round in 0..<15 {
            try write()
            let receiver = try DeltaReceiver(ids, version: "v\(round)", store: store)
            let sender = try SenderWorker(Array(zip(paths, receiver.bases)), store: store, share: nil, check: {}) {
                chunk in
                try receiver.feed(Array(chunk.prefix(21)))
                try receiver.feed(Array(chunk.dropFirst(21)))
            }
            _ = try sender.precopy()
            for _ in 0...round % 2 {
                try write()
                _ = try sender.capture(within: .seconds(600))
            }
            let instant = try paths.map(Self.contents)
            try write()
            try sender.finish(as: "v\(round)")
            // The standby crashes before the commit, or before it has applied the journal.
            if round == 0 || random.next() % 3 > 0 {
                try receiver.commit()
                committed = instant
            }
            if random.next() % 8 == 0 { try store.delete(.indexes, "a") }
            guard round % 5 == 4 else { continue }
            for (id, expected) in zip(ids, committed) {
                _ = try store.moveTree(of: id, to: "\(root)/\(id)\(round)")
                try expectEqual(Self.contents("\(root)/\(id)\(round)"), expected, "round \(round)")
            }
        }
    }
}
