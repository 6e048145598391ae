// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Glibc
import Model
import Store
import TestSupport
import Testing

@testable import VolumeData

@Suite struct VolumeFolderTests {
    private func makeVolume(_ body: (VolumeFolder, TemporaryDirectory) async throws -> Void) async throws {
        try await withTemporaryDirectory { directory in
            for name in ["outside", "data", "data/a"] { mkdir(directory.file(name), 0o755) }
            try directory.write("secret", to: "outside/key")
            try directory.write("12345", to: "data/a/f")
            for (target, name) in [("../../outside", "up"), ("/", "top"), ("a/f", "file")] {
                symlink(target, directory.file("data/\(name)"))
            }
            try await body(VolumeFolder(root: directory.file("data"), volume: ObjectKey(name: "data")), directory)
        }
    }

    @Test func `a directory is listed by name, with kinds and sizes`() async throws {
        try await makeVolume { folder, _ in
            let top = try await folder.list("/")
            expectEqual(top.items.map(\.name), ["a", "file", "top", "up"])
            expectEqual(top.count, 4)
            expectEqual(top.items.map(\.kind), [.directory, .link, .link, .link])
            for path in ["a", "/a/", "/a/f", "top/a", "a/../../../a"] {
                let view = try await folder.list(path)
                #expect(view.items.map(\.name) == ["f"] && view.items[0].sizeBytes == 5, "\(path): \(view)")
            }
        }
    }

    private func edit(_ path: String, _ folder: VolumeFolder) throws -> VolumeEdit {
        try VolumeEdit(root: folder.root, volume: folder.volume, path: path)
    }

    private func put(_ text: String, _ edit: VolumeEdit, if condition: Precondition = .none) async throws {
        let session = try await edit.replace(if: condition) {}
        _ = try await session.write(Array(text.utf8), within: .seconds(1))
        try await session.endInput()
        try await expectEqual(session.read(), .ended(code: 0))
        await session.close()
    }

    @Test func `a file is replaced only in the version that was read, and keeps its mode`() async throws {
        try await makeVolume { folder, directory in
            let file = try edit("a/f", folder)
            chmod(directory.file("data/a/f"), 0o4750)
            let first = try await file.read()
            try await put("new", file, if: .version(first.version))
            for condition in [Precondition.version(first.version), .absent] {
                let problem = await #expect(throws: Problem.self) { try await put("lost", file, if: condition) }
                expectEqual(problem?.code, .preconditionFailed)
            }
            var info = stat()
            expectEqual(stat(directory.file("data/a/f"), &info), 0)
            expectEqual(info.st_mode & 0o7777, 0o750)
            try await expectEqual(file.read().data, "bmV3")
        }
    }

    @Test func `an upload that is broken off changes nothing`() async throws {
        try await makeVolume { folder, _ in
            let session = try await edit("a/f", folder).replace(if: .none) {}
            _ = try await session.write([1], within: .seconds(1))
            await session.close()
            try await expectEqual(folder.list("a").items.map(\.sizeBytes), [5])
            try await put("", try edit("b/c/empty", folder), if: .absent)
            try await expectEqual(folder.list("b/c").items.map(\.name), ["empty"])
        }
    }

    @Test(arguments: ["up/key", "../outside/key", "file", "a", "/"])
    func `only a regular file inside the volume is read or replaced`(path: String) async throws {
        try await makeVolume { folder, _ in
            await #expect(throws: Problem.self) { try await edit(path, folder).read() }
            await #expect(throws: Problem.self) { try await put("x", try edit(path, folder)) }
        }
    }

    @Test func `links and dots lead nowhere outside`() async throws {
        try await makeVolume { folder, _ in
            for path in ["up", "up/key", "../outside", "../../outside/key", "none"] {
                let problem = await #expect(throws: Problem.self, "\(path)") { try await folder.list(path) }
                expectEqual(problem?.code, .notFound, "\(path)")
            }
            let top = try await folder.list("../..")
            expectEqual(top.items.count, 4, "the volume is the top")
        }
    }

    @Test func `of a large directory the first ones are shown, and the others counted`() async throws {
        try await makeVolume { folder, directory in
            for number in 0..<VolumeFolder.itemsMax + 5 { try directory.write("", to: "data/a/g\(number)") }
            let view = try await folder.list("a")
            expectEqual(view.items.count, VolumeFolder.itemsMax)
            expectEqual(view.count, VolumeFolder.itemsMax + 6)
        }
    }

    @Test func `a file's time stays within the years that the API can write`() {
        expectEqual(VolumeFolder.fileTime(seconds: .max, nanoseconds: 0).description, "9999-12-31T23:59:59.000Z")
        expectEqual(VolumeFolder.fileTime(seconds: .min, nanoseconds: 0).description, "0000-01-01T00:00:00.000Z")
        expectEqual(VolumeFolder.fileTime(seconds: 5, nanoseconds: 7_000_000).milliseconds, 5_007)
    }
}
