// SPDX-License-Identifier: Apache-2.0
import Dispatch
import FoundationEssentials
import Glibc
import TestSupport
import Testing

@Suite struct TemporaryDirectoryTests {
    @Test func `a directory is removed although another thread deletes one of its files`() throws {
        let directory = try TemporaryDirectory()
        defer { directory.remove() }
        for number in 0..<2_000 { try directory.write("", to: "\(number)") }
        // The removal takes the files in this order.
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: directory.path)
        let first: String = directory.file(names[0])
        let late: String = directory.file(names[names.count - 2])
        DispatchQueue.concurrentPerform(iterations: 2) { thread in
            guard thread == 1 else { return directory.remove() }
            for _ in 0..<30_000 where access(first, F_OK) == 0 { usleep(1_000) }
            unlink(late)
        }
        #expect(!FileManager.default.fileExists(atPath: directory.path))
    }
}
