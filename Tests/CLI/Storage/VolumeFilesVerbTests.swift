// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@Suite struct VolumeFilesVerbTests {
    @Test func `files of a volume are listed, and those that are cut off counted`() async throws {
        let files = [
            VolumeFileView(name: "a", kind: .directory, sizeBytes: 0, modifiedAt: Sample.start),
            VolumeFileView(name: "notes.txt", kind: .file, sizeBytes: 2_048, modifiedAt: Sample.start),
        ]
        let daemon = FakeDaemon().on(
            "GET /v1/volumes/data/files?path=up", .ok(VolumeFilesView(path: "/up", items: files, count: 9)))
        let result = await hivemind("volume", "ls-files", "data", "up", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("7 more files in `/up` not shown"), "\(result)")
        for word in ["notes.txt", "directory", "2 KiB"] { #expect(result.out.contains(word), "\(result.out)") }
        let names = await hivemind("volume", "ls-files", "data", "up", "-o", "name", daemon: daemon)
        expectEqual(names.out, "a\nnotes.txt\n", "\(names)")
    }
}
