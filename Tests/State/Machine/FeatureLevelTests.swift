// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Raft
import Store
import TestSupport
import Testing

/// The level rises at one place of the log, whole or not at all, and never with a node that would not follow.
@Suite struct FeatureLevelTests {
    typealias F = StateFixture
    private static let raise = Change.raiseLevel(RaiseLevel(level: .newest))

    private static func node(_ name: String, _ number: Int, version: String) -> NodeRow {
        var node = F.node(name, subnet: "10.210.\(number).0/24")
        (node.member, node.version) = (UInt64(number), version)
        return node
    }

    @Test(arguments: [
        ("0.4.9", FeatureLevel?.none), ("0.5.0", .previous), ("0.5.0-rc1", .previous), ("0.5.9", .previous),
        ("0.6.0", .level9), ("0.10.0", .newest), ("1.0.0", .newest), ("test", nil), ("", nil),
    ])
    func `a program's version says what it knows`(version: String, level: FeatureLevel?) {
        expectEqual(FeatureLevel.allCases.last { $0.isKnown(to: version) }, level)
    }

    @Test func `this program runs its own level and that of the previous release`() {
        #expect(FeatureLevel.newest.isKnown(to: BuildInfo.version))
        expectEqual(FeatureLevel.allCases, [.previous, .newest])
        expectEqual(FeatureLevel.previous.release, Released.versions.last)
    }

    @Test func `a new cluster has the newest level from its first command on`() throws {
        let fixture = try F(withNode: false)
        try fixture.apply(.initializeCluster(InitializeCluster(clusterID: "c", ranges: .standard, level: .newest)))
        try expectEqual(fixture.state.read { try $0.meta() }.level, .newest)
        // Each start of a standalone node repeats the command, also during a rolling upgrade.
        let upgraded = try F()
        try upgraded.apply(.initializeCluster(InitializeCluster(clusterID: "c", ranges: .standard)))
        try upgraded.apply(.initializeCluster(InitializeCluster(clusterID: "c", ranges: .standard, level: .newest)))
        try expectEqual(upgraded.state.read { try $0.meta() }.level, .previous)
    }

    @Test func `a node with an older program, or one nobody knows, keeps the level where it is`() throws {
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 1, version: BuildInfo.version)))
        try fixture.apply(.putNode(Self.node("b", 2, version: "0.5.0")))
        let refusal = try #require(try fixture.refusal(Self.raise))
        #expect(refusal.detail.contains("`b` runs 0.5.0") && !refusal.detail.contains("`a`"))
        expectEqual(refusal.hint?.contains(FeatureLevel.newest.release), true)
        try fixture.apply(.putNode(Self.node("b", 2, version: BuildInfo.version)))
        try fixture.adopt(Membership(voters: [1, 2, 3]))
        try expectEqual(fixture.refusal(Self.raise)?.detail.contains("member 3"), true)
        try fixture.apply(.putNode(Self.node("c", 3, version: "\(FeatureLevel.newest.release)-rc1")))
        try expectEqual(fixture.apply(Self.raise).outcome, .done(.changed))
        try expectEqual(fixture.apply(Self.raise).outcome, .done(.unchanged))
        try expectEqual(fixture.state.read { try $0.meta() }.level, .newest)
    }

    @Test func `a machine that does not know the cluster's level is not let in`() throws {
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 1, version: BuildInfo.version)))
        let token = JoinTokenRow(
            id: "t", hash: "h", role: .auto, usesLeft: nil, createdAt: fixture.now, expiresAt: fixture.now + 1 << 40)
        try fixture.apply(.putJoinToken(token))
        func admit(_ name: String, _ version: String) throws -> Problem? {
            try fixture.refusal(.admitNode(AdmitNode(token: "t", node: Self.node(name, 0, version: version))))
        }
        try expectEqual(admit("b", "0.4.0")?.hint?.contains("install 0.5.0"), true)
        try expectEqual(admit("b", "0.5.0"), nil)
        let node = try #require(try fixture.state.read { try $0.node("b") })
        var upgraded = node
        upgraded.version = BuildInfo.version
        try fixture.apply(.putNode(upgraded))
        try fixture.apply(Self.raise)
        for version in Released.versions {
            try expectEqual(admit("c", version)?.hint?.contains("install \(FeatureLevel.newest.release)"), true)
        }
        try expectEqual(admit("c", BuildInfo.version), nil)
    }

    @Test func `a rise to the level of a later version cannot be decoded`() throws {
        let fixture = try F()
        // As a later program writes it.
        var bytes = try Command(at: fixture.now, change: Self.raise).encoded()
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(text.hasSuffix(#"{"level":\#(FeatureLevel.newest.rawValue)}"#))
        bytes.insert(UInt8(ascii: "0"), at: bytes.count - 1)
        #expect(throws: Command.Unknown.self) { try Command(decoding: bytes) }
    }

    @Test func `members that rose compare all tables of their level`() throws {
        let directory = try TemporaryDirectory("level")
        defer { directory.remove() }
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 1, version: BuildInfo.version)))
        let before = try fixture.state.digest()
        try fixture.apply(Self.raise)
        try fixture.apply(.setNetwork(SetNetwork(overlayPort: 4_790)))
        let file = try StateMachine(path: directory.file("s"))
        _ = try file.apply(Array(fixture.log.prefix(1)))
        try expectEqual(file.digest(), before)
        _ = try file.apply(fixture.log)
        try expectEqual(file.digest(), fixture.state.digest())
        let other = try StateMachine(path: nil)
        _ = try other.apply(Array(fixture.log.prefix(2)))
        let port = Command(at: fixture.now, change: .setNetwork(SetNetwork(overlayPort: 4_791)))
        _ = try other.apply([.init(index: 3, term: 1, command: port)])
        #expect(try other.digest().bytes != fixture.state.digest().bytes)
    }

    /// SQLite writes a transaction as pages at the end of its log file: a crash leaves any beginning of them.
    @Test func `a crash anywhere in a rise leaves the old state or the new one`() throws {
        let directory = try TemporaryDirectory("level")
        defer { directory.remove() }
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 1, version: BuildInfo.version)))
        try fixture.apply(Self.raise)
        let path = directory.file("s")
        let state = try StateMachine(path: path)
        _ = try state.apply(Array(fixture.log.prefix(1)))
        #expect(try state.checkpoint())
        let main = try Data(contentsOf: URL(fileURLWithPath: path))
        _ = try state.apply(fixture.log)
        let log = try Data(contentsOf: URL(fileURLWithPath: path + "-wal"))
        let (header, frame) = (32, 24 + 4_096)
        let frames = (log.count - header) / frame
        #expect(frames > 2)
        var found: [FeatureLevel] = []
        for cut in (0...frames).flatMap({ [header + $0 * frame, header + $0 * frame + 2_000] }) {
            let copy = directory.file("c\(cut)")
            try main.write(to: URL(fileURLWithPath: copy))
            try log.prefix(cut).write(to: URL(fileURLWithPath: copy + "-wal"))
            let opened = try StateMachine(path: copy)
            found.append(try opened.read { try $0.meta() }.level)
            // From either the log goes on to the same.
            _ = try opened.apply(fixture.log)
            try expectEqual(opened.digest(), fixture.state.digest(), "cut at \(cut)")
        }
        #expect(found == found.sorted() && Set(found) == [.previous, .newest], "\(found)")
    }

    @Test func `the ranges of a node that is alone change before it has apps, and not after`() throws {
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 0, version: BuildInfo.version)))
        try fixture.apply(Self.raise)
        func ranges(_ containers: String, _ virtual: String) throws -> Change {
            .setNetwork(
                SetNetwork(
                    ranges: AddressRanges(
                        containers: try #require(IPv4Subnet(containers)), virtual: try #require(IPv4Subnet(virtual)))))
        }
        try expectEqual(fixture.refusal(try ranges("10.0.0.0/16", "10.0.1.0/24"))?.detail.contains("overlap"), true)
        try expectEqual(fixture.apply(try ranges("10.50.0.0/16", "10.51.0.0/16")).outcome, .done(.changed))
        let node = try #require(try fixture.state.read { try $0.node("a") })
        expectEqual(node.subnet.description, "10.50.0.0/24")
        try fixture.apply(F.put("x", [F.service("a", ports: [F.port(5_000)])]))
        try expectEqual(fixture.services("x").first?.vip?.description.hasPrefix("10.51."), true)
        try expectEqual(fixture.refusal(try ranges("10.60.0.0/16", "10.61.0.0/16"))?.detail.contains("`x`"), true)
    }

    @Test func `the overlay does not take a port that an app publishes`() throws {
        let fixture = try F(withNode: false)
        try fixture.apply(.putNode(Self.node("a", 0, version: BuildInfo.version)))
        try fixture.apply(Self.raise)
        let port = PortSpec(hostPort: 4_790, containerPort: 53, protocol: .udp)
        try fixture.apply(F.put("dns", [F.service("a", ports: [port])]))
        try expectEqual(fixture.refusal(.setNetwork(SetNetwork(overlayPort: 4_790)))?.code, .portConflict)
        try expectEqual(fixture.refusal(.setNetwork(SetNetwork(overlayPort: 0)))?.code, .badRequest)
        try expectEqual(fixture.apply(.setNetwork(SetNetwork(overlayPort: 4_791))).outcome, .done(.changed))
    }
}
