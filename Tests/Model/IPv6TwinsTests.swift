// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct IPv6TwinsTests {
    private let twins = IPv6Twins(clusterID: "c1")

    @Test func `a cluster has one network of its own, and every node the same`() {
        expectEqual(twins, IPv6Twins(clusterID: "c1"))
        #expect(twins != IPv6Twins(clusterID: "c2"))
        for id in ["", "c1", "c2", "01JF8Z7V9Q"] {
            let space = IPv6Twins(clusterID: id).space
            expectEqual(space.prefix, 96)
            expectEqual(IPSubnet("fd00::/8")?.v6?.contains(space.network), true)
            // A network of 48 bits, of which the rest is 0.
            expectEqual(space.network.high & 0xffff, 0)
            expectEqual(space.network.low, 0)
        }
    }

    @Test func `an address ends with its IPv4 one, and leads back to it`() throws {
        let address = try #require(IPv4Address("10.210.1.5"))
        let twin = twins[address]
        #expect(twin.description.hasSuffix("::ad2:105"))
        expectEqual(twins.origin(of: twin), address)
        expectEqual(IPv6Address(bytes: twin.bytes), twin)
        expectEqual(IPv6Twins(clusterID: "c2").origin(of: twin), nil)
        expectEqual(twins.origin(of: IPv6Address(high: twin.high, low: 1 << 32)), nil)
    }

    @Test func `the twin of a range has the twins of its addresses`() throws {
        let range = AddressRanges.standard.virtual
        expectEqual(twins[range].prefix, 112)
        #expect(twins[range].contains(twins[range[2]]))
        #expect(!twins[range].contains(twins[AddressRanges.standard.containers[2]]))
    }
}
