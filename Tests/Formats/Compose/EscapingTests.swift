// SPDX-License-Identifier: Apache-2.0
import BaseText
import Expectations
import TestSupport
import Testing

@testable import Compose

@Suite struct EscapingTests {
    @Test func `the canonical file keeps every value, whatever characters surround its punctuation`() throws {
        let values = HostileText.samples(400, with: ["\n", "\n", "\u{2028}", "${X}", ": ", " #"])
        let lines = values.indices.map { "      V\($0): ${V\($0)}\n" }.joined()
        let environment = Dictionary(uniqueKeysWithValues: values.enumerated().map { ("V\($0)", $1) })
        let first = try project("services:\n  a:\n    image: a\n    environment:\n" + lines, environment: environment)
        let second = try project(first.canonicalYAML)
        expectEqual(second.services.first?.environment, first.services.first?.environment)
    }

    @Test func `a hidden slash still separates the parts of a path`() {
        expectEqual(PathText.clean("/a/b\u{600}/../c"), "/a/c")
        expectEqual(PathText.clean("/a/../\u{301}c").containsBytes(".."), false)
    }
}
