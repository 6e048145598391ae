// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Discovery

@Suite struct TwinAnswerTests {
    private static let twins = IPv6Twins(clusterID: "c1")
    private let asker: Asker

    init() {
        var table = sampleTable()
        table.twins = Self.twins
        asker = Asker(table)
    }

    private func answers(_ name: String, payload: UInt16? = nil) throws -> [String] {
        try #require(try asker.ask(name, DNSType.aaaa, payload: payload)).answers.compactMap {
            if case .aaaa(let bytes) = $0.data { IPv6Address(bytes: bytes)?.description } else { nil }
        }
    }

    private func twin(_ text: String) -> String { Self.twins[address(text)].description }

    @Test func `an app has the twin of its address, its replicas theirs`() throws {
        try expectEqual(answers("web.default.hive.internal"), [twin("10.211.0.1")])
        try expectEqual(
            answers("tasks.web.default.hive.internal").sorted(),
            ["10.210.0.10", "10.210.0.11", "10.210.0.12"].map(twin).sorted())
        try expectEqual(asker.ask("web.default.hive.internal")?.addresses, ["10.211.0.1"])
    }

    @Test func `as many replicas as fit are told, and no empty answer is`() throws {
        let bytes = try #require(asker.bytes(try question("huge.default.hive.internal", DNSType.aaaa)))
        #expect(bytes.count <= 512 && bytes.count > 512 - 28)
        let answer = try DNSMessage.decode(bytes)
        #expect(answer.isTruncated && !answer.answers.isEmpty)
    }

    @Test func `without IPv6 a name that exists has no such address`() throws {
        let answer = try #require(try Asker().ask("web.default.hive.internal", DNSType.aaaa))
        #expect(answer.answers.isEmpty && answer.rcode == DNSRcode.noError && answer.hasSOA)
        try expectEqual(asker.ask("empty.default.hive.internal", DNSType.aaaa)?.answers.isEmpty, true)
    }
}
