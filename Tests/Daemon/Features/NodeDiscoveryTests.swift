// SPDX-License-Identifier: Apache-2.0
import Discovery
import Expectations
import FeatureAPI
import Model
import Raft
import Testing

@testable import NodeDiscovery

struct NodeDiscoveryTests {
    @Test func `only one matching cluster is chosen`() {
        let cases: [(found: [ClusterChoice.Identity], id: String?, result: String)] = [
            ([.otherAuthority, .matching(cluster: "a"), .failed("down"), .matching(cluster: "a")], nil, "1 3"),
            ([.matching(cluster: "a"), .matching(cluster: "b")], nil, "conflict"),
            ([.matching(cluster: "a"), .matching(cluster: nil)], nil, "conflict"),
            ([.matching(cluster: "a"), .matching(cluster: "b")], "b", "1"),
            ([.matching(cluster: nil)], "b", "not_found"), ([.otherAuthority], nil, "not_found"),
        ]
        for item in cases {
            let candidates = item.found.enumerated().map {
                ClusterChoice.Candidate(address: "\($0.offset)", identity: $0.element)
            }
            var result: String
            do {
                result = try ClusterChoice.choose(candidates, clusterID: item.id, faults: []).addresses.joined(
                    separator: " ")
            } catch { result = error.code.rawValue }
            expectEqual(result, item.result)
        }
    }

    @Test func `an mDNS answer survives the wire, and damaged ones do not crash the reader`() throws {
        let api = LookupSocket.Address(host: IPv4Address(value: 0x0a00_0001), port: 4483)
        let records = MDNSRecords(node: "node1", id: "abc", cluster: "c", api: api)
        var query = ServiceMessage(id: 7, flags: 0)
        query.questions = [ServiceMessage.Question(name: MDNSLookup.service, type: ServiceMessage.pointerType)]
        let bytes: [UInt8] = try #require(records.answer(to: query, isOneShot: true)?.bytes)
        var lookup = MDNSLookup()
        lookup.take(bytes)
        expectEqual(lookup.addresses, [api])
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            var damaged: [UInt8] = bytes
            for _ in 0..<3 {
                damaged[Int.random(in: bytes.indices, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            if let message = ServiceMessage(bytes: damaged) { _ = records.answer(to: message, isOneShot: true)?.bytes }
        }
    }

    @Test func `a reported label replaces only an earlier reported one`() {
        var status = DiscoveryStatus(reported: ["zone": "b", "region": "eu"], owned: ["zone": "a", "region": "us"])
        let changes: [String: String] = status.claim(from: ["zone": "a", "region": "mine"])
        expectEqual(changes, ["zone": "b"])
        expectEqual(status.owned, ["zone": "b"])
    }
}
