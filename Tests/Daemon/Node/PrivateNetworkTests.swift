// SPDX-License-Identifier: Apache-2.0
import ClusterMembership
import Expectations
import Model
import Store
import Testing

@testable import DaemonSupport

@Suite struct PrivateNetworkTests {
    private func address(_ text: String) -> IPv4Address { IPv4Address(text) ?? IPv4Address(value: 0) }

    private func record(_ local: [String], mtu: Int? = nil) -> NodeAddresses {
        var record = NodeAddresses()
        (record.local, record.mtu) = (local.map(address), mtu)
        return record
    }

    /// The machine sends from its address with the same first byte.
    private func ways(_ own: [String], _ other: [String]) -> [String] {
        let here = NodeEndpoint(address: address(own[0]), local: own.dropFirst().map(address))
        let there = NodeEndpoint(address: address(other[0]), local: other.dropFirst().map(address))
        let found = here.privateWays(to: there) { remote in here.local.first { $0.value >> 24 == remote.value >> 24 } }
        return found.map { "\($0.local) \($0.remote)" }
    }

    @Test func `only private addresses that could lead to the other node are tested`() {
        let cloud = ["203.0.113.1", "172.31.0.5", "100.64.0.1"]
        expectEqual(ways(cloud, ["203.0.113.2", "172.31.0.6", "100.64.0.2"]), ["172.31.0.5 172.31.0.6"])
        expectEqual(ways(cloud, ["100.64.0.2"]), ["100.64.0.1 100.64.0.2"])
        expectEqual(ways(cloud, ["203.0.113.2", "172.31.0.5"]), [])
        expectEqual(ways(cloud, ["203.0.113.2", "10.0.0.2"]), [])
        expectEqual(ways(["10.0.0.1"], ["10.0.0.2"]), [])
    }

    @Test func `both nodes use the same path, until one of them loses its address`() {
        let (a, b) = (NodeID("a"), NodeID("b"))
        var book = AddressBook([a: record(["203.0.113.1", "10.0.0.1"]), b: record(["10.0.0.2"])])
        let path = PrivatePath(node: a, local: address("10.0.0.2"), remote: address("10.0.0.1"))
        book.records[b]?.paths = [path]
        expectEqual(book.path(from: b, to: a), path)
        expectEqual(book.path(from: a, to: b), PrivatePath(node: b, local: path.remote, remote: path.local))
        #expect(book.adjust(OverlayEnd(address: address("203.0.113.1")), of: a).usesSeveralAddresses)
        #expect(!book.adjust(OverlayEnd(address: address("10.0.0.2")), of: b).usesSeveralAddresses)
        book.records[a]?.local.removeLast()
        expectEqual(book.paths(from: a) + book.paths(from: b), [])
    }

    @Test func `the smallest usable MTU counts`() {
        let records = [1500, nil, 1280, 300].enumerated().map { (NodeID("n\($0.offset)"), record([], mtu: $0.element)) }
        expectEqual(AddressBook(Dictionary(uniqueKeysWithValues: records)).mtu, 1280)
    }

    @Test func `the public IPv6 address is a global one that lasts`() {
        let table = """
            00000000000000000000000000000001 01 80 10 80       lo
            fe800000000000000000000000000005 02 40 20 80     eth0
            fd7a115ca1e000000000000000000001 03 80 00 80 tailscale0
            20010db8000000000000000000000001 02 40 00 01     eth0
            20010db8000000000000000000000005 02 40 00 80     eth0
            """
        expectEqual(HostAddresses.publicIPv6(in: table)?.description, "2001:db8::5")
    }
}
