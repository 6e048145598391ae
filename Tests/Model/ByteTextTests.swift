// SPDX-License-Identifier: Apache-2.0
import BaseText
import Expectations
import TestSupport
import Testing

@testable import Model

@Suite struct ByteTextTests {
    @Test func `punctuation is found next to combining and prepended characters`() {
        expectEqual("a\u{600}'b'\u{301}".replacingBytes("'", with: "''"), "a\u{600}''b''\u{301}")
        expectEqual("a\r\nb".splitBytes(at: "\n"), ["a\r", "b"])
        #expect("\u{600}/\u{301}".containsBytes("/") && "/\u{301}".hasBytePrefix("/") && "\u{600}/".hasByteSuffix("/"))
    }

    @Test func `a shell reads every quoted word back unchanged`() async throws {
        let words = HostileText.samples(500, with: ["\r\n", "`", ";"])
        let output = try await Shell.run(
            ["sh"], input: "printf '%s|' " + words.map(\.singleQuoted).joined(separator: " "))
        expectEqual(Array(output.stdout.utf8), Array(words.map { $0 + "|" }.joined().utf8))
    }

    @Test func `no accepted path contains a step to the parent directory`() {
        var climbing = 0
        for sample in HostileText.samples(3_000, with: ["/", "/", "/../", ".."]) {
            let path = "a" + sample
            guard path.utf8.split(separator: 47).contains(where: { $0.elementsEqual("..".utf8) }) else { continue }
            climbing += 1
            #expect(WeightsFile.fault(ofPath: path) != nil, "\(path.debugDescription)")
            #expect(throws: Problem.self) { try BucketPlace("s3://bucket/" + path) }
            #expect(throws: Problem.self) { try ResticPlace("restic:/" + path) }
            var faults = SpecFaults()
            _ = Validation.absolute("/" + path, "target", &faults)
            #expect(throws: Problem.self) { try faults.throwIfAny(of: "the mount") }
        }
        #expect(climbing > 100)
    }

    @Test func `a hidden option cannot be passed to ssh`() {
        #expect(throws: Problem.self) { try ResticPlace("restic:sftp:a\u{600}@-oProxyCommand=x:/r") }
    }
}
