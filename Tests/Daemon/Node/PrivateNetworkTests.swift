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

    /// Each node joins as the leader admits it, after a test of the sample. Node n has the private address 10.0.0.n.
    private func network(of count: Int) -> (book: AddressBook, ids: [NodeID], tests: Int) {
        var (book, ids, tests) = (AddressBook([:]), [NodeID](), 0)
        for number in 1...count {
            let id = NodeID("n\(1000 + number * 37 % 101)")
            var own = record(["203.0.113.\(number)", "10.0.0.\(number)"])
            let sample = book.sample(of: ids.reversed(), members: Array(ids.prefix(7)))
            own.paths = sample.compactMap { other in
                book.records[other].map { PrivatePath(node: other, local: own.local[1], remote: $0.local[1]) }
            }
            (book.records[id], book.clusterAddresses[id], tests) = (own, own.local[0], sample.count)
            book.foldPaths(of: id)
            ids.append(id)
        }
        return (book, ids, tests)
    }

    @Test(arguments: [20, 100])
    func `a join tests ten nodes and stores one network, and then has a path to all`(count: Int) {
        let (book, ids, tests) = network(of: count)
        expectEqual(tests, 10)
        expectEqual(Set(ids.dropFirst().map { book.records[$0]?.networks?.count }), [1])
        expectEqual(book.records.values.flatMap(\.paths), [])
        expectEqual(Set(ids.map { book.paths(from: $0).count }), [count - 1])
    }

    @Test func `a network outlives its first node`() {
        var (book, ids, _) = network(of: 5)
        book.records[ids[0]] = nil
        expectEqual(book.paths(from: ids[1]).count, 3)
    }

    @Test func `a failed pair loses only its path, and three failures take a node off the network`() {
        var (book, ids, _) = network(of: 8)
        let paths = book.paths(from: ids[3])
        book.record(paths[0], from: ids[3], works: false)
        expectEqual(book.paths(from: ids[3]), Array(paths.dropFirst()))
        expectEqual(book.path(from: paths[0].node, to: ids[3]), nil)
        for path in paths.prefix(4) { book.record(path, from: ids[3], works: false) }
        expectEqual(book.paths(from: ids[3]), [])
        expectEqual(book.paths(from: ids[4]).count, 6)

        for path in paths.prefix(3) { book.record(path, from: ids[3], works: true) }
        book.foldPaths(of: ids[3])
        expectEqual(book.paths(from: ids[3]), paths)
        expectEqual(book.records[ids[3]]?.paths, [])
    }

    @Test func `nodes with public addresses do not meet on the VPN through which they reach a third`() {
        let (a, b, home) = (NodeID("a"), NodeID("b"), NodeID("home"))
        var book = AddressBook([
            a: record(["203.0.113.1", "100.64.0.1"]), b: record(["203.0.113.2", "100.64.0.2"]),
            home: record(["100.64.0.3"]),
        ])
        book.clusterAddresses = book.records.mapValues { $0.local[0] }
        for (node, local) in [(a, "100.64.0.1"), (b, "100.64.0.2")] {
            book.record(
                PrivatePath(node: home, local: address(local), remote: address("100.64.0.3")), from: node, works: true)
            book.foldPaths(of: node)
        }
        expectEqual(book.paths(from: home).map(\.node), [a, b])
        expectEqual(book.path(from: a, to: b), nil)
    }

    @Test func `the paths that the previous release stored for each pair become networks`() {
        var (book, ids, _) = network(of: 40)
        let before = ids.map(book.paths)
        for (id, paths) in zip(ids, before) {
            book.records[id]?.networks = nil
            book.records[id]?.paths = paths.filter { $0.node < id }
        }
        for id in ids + ids {
            book.foldPaths(of: id)
            expectEqual(book.paths(from: id).count, 39)
        }
        expectEqual(ids.map(book.paths), before)
        #expect(book.records.values.allSatisfy { $0.paths.isEmpty && $0.networks?.count ?? 0 <= 8 })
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
