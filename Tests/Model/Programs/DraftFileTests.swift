// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Glibc
import Programs
import TestSupport
import Testing

@Suite struct DraftFileTests {
    @Test func `a replaced file has the new content, is private, and leaves no draft`() async throws {
        try await withTemporaryDirectory("draft") { directory in
            let path = directory.file("key")
            try directory.write("the old content", to: "key")
            try replaceFile(path, with: "new".utf8)
            try expectEqual(String(contentsOfFile: path, encoding: .utf8), "new")
            let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? UInt
            expectEqual(mode, 0o600)
            try expectEqual(FileManager.default.contentsOfDirectory(atPath: directory.path), ["key"])
        }
    }

    @Test func `a link in the place of the draft is not followed`() async throws {
        try await withTemporaryDirectory("draft") { directory in
            try directory.write("other", to: "other")
            try #require(symlink("other", directory.file("key.new")) == 0)
            let folder = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            defer { close(folder) }
            try replaceFile("key", with: "new".utf8, in: folder)
            try expectEqual(String(contentsOfFile: directory.file("key"), encoding: .utf8), "new")
            try expectEqual(String(contentsOfFile: directory.file("other"), encoding: .utf8), "other")
        }
    }

    @Test func `a failure names its step and removes the draft`() async throws {
        try await withTemporaryDirectory("draft") { directory in
            let path = directory.file("key")
            try #require(mkdir(path, 0o700) == 0)
            let fault = #expect(throws: FileFault.self) { try replaceFile(path, with: [1]) }
            expectEqual(fault?.description, "cannot rename `\(path)`: Is a directory")
            try expectEqual(FileManager.default.contentsOfDirectory(atPath: directory.path), ["key"])
        }
    }
}
