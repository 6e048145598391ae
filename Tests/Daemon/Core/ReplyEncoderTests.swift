// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import HTTPAPI

@Suite struct ReplyEncoderTests {
    private func expectSame(_ value: some Encodable, isFast: Bool, _ at: SourceLocation = #_sourceLocation) throws {
        let wanted = Array(try JSON.encode(value))
        try expectEqual(
            ReplyEncoder.encode(value), wanted, "\(String(decoding: wanted, as: UTF8.self))", sourceLocation: at)
        expectEqual((ReplyEncoder.encodeIfSupported(value) != nil), isFast, sourceLocation: at)
    }

    @Test func `a list of apps has the same bytes as from Foundation`() throws {
        let spec = ServiceSpec(
            name: "web", image: "team/web:1", command: ["", "a \"b\""],
            environment: ["myKey": "é", "PATH": "/bin", "A": "1", "A_B": "2", "A!": "3"],
            mounts: [MountSpec(source: .volume("data"), target: "/data")],
            ports: [PortSpec(hostPort: 80, containerPort: 8080)], resources: Resources(cpuMillis: 500))
        let replicas = ReplicaCounts(desired: 2, running: 1, ready: 1, completed: 1)
        let ports = [PortView(hostPort: nil, containerPort: 53, protocol: .udp, service: "web")]
        let service = ServiceView(
            name: "web", app: "shop", namespace: "default", version: .max, image: spec.image, imageDigest: "",
            replicas: replicas, vip: IPv4Address("10.211.0.3"), endpointMode: .vip, endpoints: [], ports: ports,
            reason: nil, spec: spec)
        let app = AppView(
            name: "shop", namespace: "default", version: 7, release: 1, image: spec.image, status: .asleep,
            reason: Reason(.waiting, "one\ntwo", hint: "wait"), replicas: replicas, vip: nil, ports: ports,
            services: [service, service], rollout: nil, createdAt: Timestamp(milliseconds: 1_800_000_000_123),
            updatedAt: Timestamp(milliseconds: -1))
        try expectSame(ItemList(items: [app, app], index: 9), isFast: true)
        try expectSame(ItemList<AppView>(items: [], index: 0), isFast: true)
    }

    @Test func `scalars and empty containers have the same bytes as from Foundation`() throws {
        struct Empty: Codable { var absent: Int? }
        try expectSame((0..<0x900).compactMap { Unicode.Scalar($0).map { "a\($0)," } } + ["😀", ","], isFast: true)
        try expectSame([0, -0.0, 1, 0.1, 1e21, -2.5e-7, 100] as [Double], isFast: true)
        try expectSame([0.1, 3] as [Float], isFast: true)
        try expectSame([Int64.min, .max, nil], isFast: true)
        try expectSame(["keepCase": ["innerKey": true] as [String: Bool]?, "": nil, "z": [:]], isFast: true)
        try expectSame([10: [Empty()], 9: []], isFast: true)
    }

    @Test func `a value that it does not handle is written by Foundation`() throws {
        enum Payload: Codable { case some(longName: Int) }
        struct Acronym: Codable { var clusterID = 1 }
        struct Twice: Encodable {
            func encode(to encoder: any Encoder) throws { for _ in 0..<2 { try ["same": 1].encode(to: encoder) } }
        }
        struct Silent: Encodable { func encode(to encoder: any Encoder) {} }
        try expectSame([Payload.some(longName: 1)], isFast: false)
        try expectSame(Acronym(), isFast: false)
        try expectSame(Twice(), isFast: false)
        try expectSame([Silent()], isFast: false)
        try expectSame(["data": Data([1, 2])], isFast: false)
        try expectSame(["a\n": 1, "a ": 2, "é": 3], isFast: false)
        #expect(throws: EncodingError.self) { try ReplyEncoder.encode([Double.nan]) }
    }
}
