// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct NodeLocationsTests {
    private static func node(_ name: String, _ number: Int, at host: Int) -> Change {
        var node = StateFixture.node(name, subnet: "10.210.\(number).0/24")
        (node.address, node.peerAddress) = ("192.0.2.\(host)", "192.0.2.\(host):4484")
        return .putNode(node)
    }

    private static func record(_ node: NodeID, mtu: Int) throws -> Change {
        var addresses = NodeAddresses()
        addresses.mtu = mtu
        return .changeRecords(ChangeRecords([try NodeAddresses.records.put(node, addresses)]))
    }

    @Test func `the changed rows give the same locations as all rows`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        var known = try fixture.state.read { (try NodeLocations($0), try $0.meta().appliedIndex) }
        let steps: [(Change, changes: Bool, mtu: Int?)] = [
            (Self.node("c", 2, at: 2), true, nil),
            // A joining machine's record comes before its row.
            (try Self.record("b", mtu: 1400), false, nil),
            (try Self.record("c", mtu: 1500), true, 1500),
            (Self.node("b", 1, at: 1), true, 1400),
            (.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "b", liveness: .down)])), false, 1400),
            (Self.node("b", 1, at: 99), true, 1400),
            (try Self.record("c", mtu: 1300), true, 1300),
            (.removeNode(NodeChange(node: "c")), true, 1400),
        ]
        for (change, changes, mtu) in steps {
            let old = known
            try fixture.apply([change])
            known = try fixture.state.read { (try NodeLocations($0, from: old), try $0.meta().appliedIndex) }
            try expectEqual(known.0, fixture.state.read { try NodeLocations($0) })
            expectEqual(known.0 != old.0, changes)
            expectEqual(known.0.book.mtu, mtu)
        }
        expectEqual(known.0.remotes(of: fixture.node).map(\.address.description), ["192.0.2.99"])
    }
}
