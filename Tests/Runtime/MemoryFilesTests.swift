// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

struct MemoryFilesTests {
    @Test
    func `a file in memory gets other content of the same length, and stays the same file`() throws {
        let directory = try TemporaryDirectory("memory")
        defer { directory.remove() }
        let files = MemoryFiles(root: directory.path)
        try FileManager.default.createDirectory(
            atPath: files.directory("abc.0"), withIntermediateDirectories: false)
        let path = "\(files.directory("abc.0"))/0"
        try Data("old".utf8).write(to: URL(fileURLWithPath: path))
        let before = try FileManager.default.attributesOfItem(atPath: path)[.systemFileNumber] as? Int
        try files.rewrite(0, of: "abc.0", Array("longer".utf8))
        try files.rewrite(0, of: "abc.0", Array("new".utf8))
        try expectEqual(String(contentsOfFile: path, encoding: .utf8), "new")
        try expectEqual(FileManager.default.attributesOfItem(atPath: path)[.systemFileNumber] as? Int, before)
        #expect(throws: RuntimeError.self) { try files.rewrite(0, of: "abc.1", Array("new".utf8)) }
    }
}
