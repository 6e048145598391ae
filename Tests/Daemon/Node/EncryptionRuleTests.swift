// SPDX-License-Identifier: Apache-2.0
import ClusterMembership
import Expectations
import Model
import Testing

@Suite struct EncryptionRuleTests {
    private func refusal(_ addresses: String..., encrypt: Bool? = nil) -> Problem? {
        EncryptionRule.refusal(ofUnencrypted: addresses.compactMap { IPv4Address($0) }, encrypt: encrypt)
    }

    @Test(arguments: [
        "10.0.0.1", "172.16.0.1", "172.31.255.1", "192.168.1.1", "100.64.0.1", "100.127.255.1", "198.18.0.1",
        "198.19.255.1", "127.0.0.1", "169.254.1.1",
    ])
    func `private addresses need encryption only if the request demands it`(address: String) {
        expectEqual(refusal(address, "10.0.0.2"), nil)
        expectEqual(refusal(address, encrypt: true)?.code, .conflict)
    }

    @Test(arguments: ["203.0.113.5", "172.32.0.1", "100.63.255.1", "100.128.0.1", "198.17.255.1", "198.20.0.1"])
    func `one public address needs encryption, unless the request opts out`(address: String) {
        #expect(refusal("10.0.0.2", address)?.detail.contains("\(address) is a public address") == true)
        expectEqual(refusal(address, encrypt: false), nil)
    }
}
