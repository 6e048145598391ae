// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// What nodes encrypt with for one another, as the state keeps it.
@Suite struct NodeKeyTests {
    typealias F = StateFixture

    private static func end(_ byte: UInt8, port: UInt16 = StandardPorts.encrypted) throws -> EncryptedEnd {
        EncryptedEnd(key: try #require(TrafficKey(bytes: [UInt8](repeating: byte, count: 32))), port: port)
    }

    private static func node(_ name: String, _ number: Int) -> NodeRow {
        var node = F.node(name, subnet: "10.210.\(number).0/24")
        (node.address, node.peerAddress) = ("192.0.2.\(number)", "192.0.2.\(number):4484")
        return node
    }

    private func tell(_ fixture: F, _ node: NodeID, _ end: EncryptedEnd) throws -> Applied.Outcome {
        try fixture.apply(.recordNodeKey(RecordNodeKey(node: node, end: end))).outcome
    }

    @Test func `who is encrypted for follows those who join, leave and move`() throws {
        let fixture = try F()
        try fixture.rise()
        func others() throws -> [RemoteNode] { try fixture.state.read { try $0.remoteNodes(of: fixture.node) } }
        try expectEqual(others(), [])
        try fixture.apply([.putNode(Self.node("b", 1)), .putNode(Self.node("c", 2))])
        try expectEqual(others().map(\.encrypted), [nil, nil], "they have said nothing yet")
        let (b, c) = (try Self.end(1), try Self.end(2, port: 5_000))
        try expectEqual(tell(fixture, "b", b), .done(.changed))
        try expectEqual(tell(fixture, "b", b), .done(.unchanged))
        try expectEqual(tell(fixture, "c", c), .done(.changed))
        try expectEqual(others().map(\.encrypted), [b, c])
        // At another address, with another key.
        var moved = Self.node("b", 1)
        moved.address = "192.0.2.99"
        try fixture.apply(.putNode(moved))
        let renewed = try Self.end(3)
        try expectEqual(tell(fixture, "b", renewed), .done(.changed))
        let first = try #require(try others().first)
        expectEqual(first.address.description, "192.0.2.99")
        expectEqual(first.encrypted, renewed)
        try fixture.apply(.removeNode(NodeChange(node: "b")))
        try expectEqual(others().map(\.name), ["c"])
        try expectEqual(fixture.state.read { try $0.nodeKeys() }, ["c": c])
    }

    @Test func `a key is of one node, and of one that is there`() throws {
        let fixture = try F()
        let key = try Self.end(1)
        let early = RecordNodeKey(node: fixture.node, end: key)
        try fixture.rise()
        try fixture.apply(.putNode(Self.node("b", 1)))
        try expectEqual(tell(fixture, "b", key), .done(.changed))
        try expectEqual(fixture.refusal(.recordNodeKey(early))?.code, .conflict)
        try expectEqual(fixture.refusal(.recordNodeKey(RecordNodeKey(node: "z", end: key)))?.code, .notFound)
    }

    @Test func `a running cluster takes the stages of encryption in order, and admits no node meanwhile`() throws {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(.putNode(Self.node("b", 1)))
        func step(_ stage: EncryptionStage) -> Change { .setNetwork(SetNetwork(EncryptionStep(stage))) }
        func settings() throws -> ClusterSettings { try fixture.state.read { try $0.settings() } }
        let admission = Change.admitNode(AdmitNode(token: "t", node: Self.node("c", 2)))
        try expectEqual(fixture.refusal(step(.switching))?.code, .conflict)
        try fixture.apply([step(.testing), .recordNodeKey(RecordNodeKey(node: "b", end: try Self.end(1))), step(.off)])
        try expectEqual(fixture.state.read { try $0.nodeKeys() }, [:])
        try expectEqual(settings().nodePorts, [4_789])

        try fixture.apply([step(.testing), step(.switching)])
        try expectEqual(fixture.refusal(admission)?.detail, "the cluster is turning on encryption")
        try expectEqual(fixture.refusal(step(.off))?.code, .conflict)
        try expectEqual(settings().encryption, "none")
        try fixture.apply(step(.on))
        #expect(try settings().isEncrypted && settings().encryptionStep == nil)
        try expectEqual(fixture.refusal(admission)?.code, .unauthenticated)
    }

    @Test func `whether nodes encrypt is decided while there is one`() throws {
        let fixture = try F()
        try fixture.rise()
        func settings() throws -> ClusterSettings { try fixture.state.read { try $0.settings() } }
        func encrypt(_ isEncrypted: Bool) -> Change { .setNetwork(SetNetwork(isEncrypted: isEncrypted)) }
        #expect(try settings().encryption == "none" && settings().nodePorts == [4_789])
        try expectEqual(fixture.apply(encrypt(false)).outcome, .done(.unchanged))
        try expectEqual(fixture.apply(encrypt(true)).outcome, .done(.changed))
        #expect(try settings().encryption == "wireguard" && settings().nodePorts == [4_789, 4_486])
        try expectEqual(fixture.refusal(.setNetwork(SetNetwork(overlayPort: 4_486)))?.code, .portConflict)
        try expectEqual(fixture.apply(encrypt(false)).outcome, .done(.changed))
        let port = PortSpec(hostPort: 4_486, containerPort: 53, protocol: .udp)
        try fixture.apply(F.put("dns", [F.service("a", ports: [port])]))
        try expectEqual(fixture.refusal(encrypt(true))?.code, .portConflict)
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "dns"))))
        try fixture.apply(.removeApp(AppChange(app: ObjectKey(name: "dns"))))
        try expectEqual(fixture.apply(encrypt(true)).outcome, .done(.changed))
        try fixture.apply(.putNode(Self.node("b", 1)))
        try expectEqual(fixture.refusal(encrypt(false))?.code, .conflict)
        #expect(try settings().isEncrypted)
    }
}
