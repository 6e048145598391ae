// SPDX-License-Identifier: Apache-2.0
import FeatureAPI
import Model
import Testing

@testable import ProjectDeploys

@Suite struct BuildLogTests {
    @Test func `a secret stays hidden when it arrives in pieces`() {
        let log = BuildLog(id: "a", hiding: [Secret("open sesame\r\nsecond line\n")])
        log.append("one\nopen se")
        let first = log.view(after: 0, of: nil)
        #expect(first.text == "one\n")
        log.append("same\nsecond line")
        log.end(.failed)
        #expect(log.view(after: first.end, of: "a").text == "<redacted>\n<redacted>")
        #expect(log.view(after: first.end, of: "older").text.hasPrefix("one\n"))
    }

    @Test func `a long log keeps its end, and any position is accepted`() {
        let log = BuildLog(id: "a", hiding: [])
        for _ in 0..<1_000 { log.append(String(repeating: "x", count: 999) + "\n") }
        #expect(log.view(after: .min, of: "a").text.utf8.count == BuildLog.bytesMax)
        #expect(log.view(after: .max, of: "a").text.isEmpty)
        #expect(log.view(after: 0, of: "a").end == 1_000_000)
    }
}
