// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import TestSupport
import Testing

@testable import VolumeDelta

/// A failover may need a copy that the standby received before its upgrade.
@Suite struct ReleasedStandbyTests {
    private static let versions: [String] = Released.versions(with: "standby.tar.xz")

    @Test(arguments: versions)
    func `a standby copy of a release becomes the volume that it was made from`(version: String) async throws {
        try await Released.withArchive("standby", of: version) { directory in
            let store = CopyStore(path: directory.file("standby"))
            let id = try #require(try store.ids(.copies).first)
            let volume = try directory.subdirectory("volume")
            #expect(try store.moveTree(of: id, to: volume.path))
            // The stored copy has one more link to each file.
            try FileManager.default.removeItem(atPath: directory.file("standby"))
            let script = """
                ls; cat link; stat -c %a:%u:%g:%h twin; stat -c %F pipe; tail -n 2 rows; tail -c 4 sparse; stat -c %s sparse
                python3 -c 'import os; print(os.getxattr("twin", "user.note").decode())'
                """
            let found = try await Shell.run(["sh", "-ec", script], directory: volume.path).checked()
            let expected = "link notes pipe rows sparse twin kept 640:70:71:2 fifo 9999 last end 8388612 marked"
            expectEqual(found.lines.joined(separator: " "), expected)
        }
    }

    /// An unreadable index would make the first copy after an upgrade send the whole volume.
    @Test(arguments: versions)
    func `the index of a release describes the version that the standby has`(version: String) async throws {
        try await Released.withArchive("standby", of: version) { directory in
            let store = CopyStore(path: directory.file("standby"))
            let id = try #require(try store.ids(.copies).first)
            let state = try #require(try store.state(of: id))
            let file = URL(filePath: directory.file("source/indexes/\(id)/\(state.name)"))
            let index = try SourceIndex(decoding: Array(try Data(contentsOf: file)))
            expectEqual(Set(index.names.keys), Set(try StoredCopy(id, in: store).manifest().keys))
            #expect(index.names.keys.contains(Array("./rows".utf8)))
        }
    }
}
