// SPDX-License-Identifier: Apache-2.0
import Glibc
import Model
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
            #expect(top.items.map(\.name) == ["a", "file", "top", "up"] && top.count == 4)
            #expect(top.items.map(\.kind) == [.directory, .link, .link, .link])
            for path in ["a", "/a/", "/a/f", "top/a", "a/../../../a"] {
                let view = try await folder.list(path)
                #expect(view.items.map(\.name) == ["f"] && view.items[0].sizeBytes == 5, "\(path): \(view)")
            }
        }
    }

    @Test func `links and dots lead nowhere outside`() async throws {
        try await makeVolume { folder, _ in
            for path in ["up", "up/key", "../outside", "../../outside/key", "none"] {
                let problem = await #expect(throws: Problem.self, "\(path)") { try await folder.list(path) }
                #expect(problem?.code == .notFound, "\(path)")
            }
            let top = try await folder.list("../..")
            #expect(top.items.count == 4, "the volume is the top")
        }
    }

    @Test func `of a large directory the first ones are shown, and the others counted`() async throws {
        try await makeVolume { folder, directory in
            for number in 0..<VolumeFolder.itemsMax + 5 { try directory.write("", to: "data/a/g\(number)") }
            let view = try await folder.list("a")
            #expect(view.items.count == VolumeFolder.itemsMax && view.count == VolumeFolder.itemsMax + 6)
        }
    }
}
