// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import VolumeData

@Suite struct VolumeFileTests {
    private static let name = "default.data.20260102T030000Z.tar"

    private func names(_ directory: TemporaryDirectory) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
    }

    @Test func `a backup has its name once all of it is there`() async throws {
        try await withTemporaryDirectory { directory in
            let good = try directory.write("good", to: Self.name)
            let broken = try await VolumeFile.make(Self.name, in: directory.path)
            try await broken.write(Array("half".utf8))
            await broken.discard()
            try expectEqual(names(directory), [Self.name])
            try expectEqual(directory.read(Self.name), "good")
            let whole = try await VolumeFile.make(Self.name, in: directory.path)
            try await whole.write(Array("new".utf8))
            try await whole.finish()
            expectEqual(whole.path, good)
            try expectEqual(directory.read(Self.name), "new")
            try expectEqual(names(directory), [Self.name])
        }
    }

    @Test func `half a file that another cluster writes there does not get the name`() async throws {
        try await withTemporaryDirectory { directory in
            let first = try await VolumeFile.make(Self.name, in: directory.path)
            let second = try await VolumeFile.make(Self.name, in: directory.path)
            try await second.write(Array("half".utf8))
            await #expect(throws: Problem.self) { try await first.finish() }
            await first.discard()
            #expect(try !names(directory).contains(Self.name))
            try await second.finish()
            try expectEqual(directory.read(Self.name), "half")
        }
    }

    @Test func `what was broken off goes, also when the node is told to stop`() async throws {
        try await withTemporaryDirectory { directory in
            let (old, young) = (".default.data.20260101T030000Z.tar.part", ".default.data.20260101T040000Z.tar.part")
            let other = ".default.data-2.20260101T030000Z.tar.part"
            for name in [old, young, other] {
                let path = try directory.write("x", to: name)
                guard name != young else { continue }
                try FileManager.default.setAttributes(
                    [.modificationDate: Date(timeIntervalSinceNow: -10_000)], ofItemAtPath: path)
            }
            let file = try await VolumeFile.make(Self.name, in: directory.path)
            let task = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                await file.discard()
            }
            await task.value
            try expectEqual(names(directory), [other, young].sorted())
        }
    }

    @Test func `a slow deletion of a moved volume delays only its own namespace, and each runs once`() async throws {
        let deletions = CopyDeletions()
        let started = Noted<[UInt64]>([])
        func isDeleted(_ move: UInt64, _ namespace: String) -> Bool {
            deletions.isDeleted(move, in: namespace) {
                started.update { $0.append(move) }
                if namespace == "team" { try? await Task.sleep(for: .seconds(3600)) }
                return true
            }
        }
        #expect(!isDeleted(1, "team"))
        try await eventually("the slow deletion has started") { started.value == [1] }
        #expect(!isDeleted(2, "team"))
        try await eventually("the other namespace's copy is deleted") { isDeleted(3, "shop") }
        #expect(isDeleted(3, "shop"))
        expectEqual(started.value, [1, 3])
        await deletions.end(except: [])
    }
}
