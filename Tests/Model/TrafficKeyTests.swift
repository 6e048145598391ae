// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct TrafficKeyTests {
    @Test func `a key is text outside, and nothing but 32 bytes is one`() throws {
        let text = "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo="
        let key = try #require(TrafficKey(text))
        expectEqual(key.bytes.count, 32)
        expectEqual(key.bytes.first, 0x85)
        expectEqual(key.description, text)
        let end = EncryptedEnd(key: key)
        try expectEqual(JSON.decodeExact(EncryptedEnd.self, from: JSON.encodeExact(end)), end)
        for wrong in ["", "x", "hSDwCYk=", text + text] { expectEqual(TrafficKey(wrong), nil, "\(wrong)") }
        #expect(throws: (any Error).self) {
            try JSON.decodeExact(EncryptedEnd.self, from: Data(#"{"key":"aa","port":4486}"#.utf8))
        }
    }

    @Test func `a private key is not shown`() throws {
        let key = try #require(TrafficKey(bytes: [UInt8](repeating: 1, count: 32)))
        let encryption = OverlayEncryption(
            privateKey: SecretBytes([UInt8](repeating: 200, count: 32)), end: EncryptedEnd(key: key))
        #expect(!"\(encryption)".contains("200") && !String(reflecting: encryption).contains("200"))
    }
}
