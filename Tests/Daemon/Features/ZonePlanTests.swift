// SPDX-License-Identifier: Apache-2.0
import APIModel
import ClusterAdmin
import Expectations
import Model
import Orchestrator
import Store
import Testing

struct ZonePlanTests {
    private func plan(_ count: Int, _ change: (Int, inout NodeRow) -> Void = { _, _ in }) -> ZonePlan {
        let entries: [ZonePlan.Entry] = (1...count).reversed().map { number in
            var node = NodeRow(
                id: NodeID("n\(number)"), name: "secret\(number)", member: UInt64(number), address: "10.0.0.\(number)",
                subnet: AddressRanges.standard.firstSubnet, cpuMillis: 1, memoryBytes: 1, version: "")
            change(number, &node)
            return ZonePlan.Entry(node: node, address: IPv4Address(value: 0xcb00_7100 + UInt32(number)))
        }
        return ZonePlan(domain: "apps.example.com", entries: entries)
    }

    /// The last byte of each address, after these rounds of checks.
    private func answer(_ plan: ZonePlan, _ rounds: [ProxyHealth.Check]...) -> [UInt32] {
        var health = ProxyHealth()
        for round in rounds {
            health.record(Dictionary(uniqueKeysWithValues: round.enumerated().map { (NodeID("n\($0 + 1)"), $1) }))
        }
        return plan.addresses(health).compactMap { $0.v4.map { $0.value & 255 } }
    }

    @Test func `a node leaves after two failed checks, and returns after one that passes`() {
        let (good, bad): ([ProxyHealth.Check], [ProxyHealth.Check]) = (
            [.works, .works, .works], [.works, .silent, .broken]
        )
        expectEqual(answer(plan(3), good, bad), [1, 2, 3])
        expectEqual(answer(plan(3), good, bad, bad), [1])
        expectEqual(answer(plan(3), bad), [1])
        expectEqual(answer(plan(3), bad, bad, good), [1, 2, 3])
    }

    @Test func `the answer is never empty, and does not trust an old state over a check`() {
        expectEqual(answer(plan(3), [.silent, .broken, .silent]), [2])
        expectEqual(answer(plan(2) { $1.availability = .drained }), [1, 2])
        expectEqual(answer(plan(2) { $1.liveness = .down }), [1, 2])
        expectEqual(answer(plan(2) { if $0 == 2 { $1.liveness = .down } }, [.silent, .works]), [2])
        expectEqual(answer(plan(2) { if $0 == 1 { $1.labels["routes"] = "no" } }, [.works, .works]), [2])
        expectEqual(answer(plan(20), Array(repeating: .works, count: 20)).count, 8)
    }

    @Test func `the records name the five oldest nodes, by their address`() {
        let records = plan(7).records(isDelegated: true)
        expectEqual(records, plan(5).records(isDelegated: true))
        expectEqual(records.first?.value, "ns-203-0-113-1.apps.example.com")
        expectEqual(records.last?.value, "203.0.113.5")
    }

    @Test func `a wildcard needs no hook only inside the served zone`() {
        let zone = "apps.example.com"
        for (domain, isOwn) in [
            ("*.apps.example.com", true), ("*.a.apps.example.com", true), ("*.xapps.example.com", false),
        ] {
            expectEqual(CertificatePlan.refusal(of: domain, by: ACMESettings(), zone: zone) == nil, isOwn, "\(domain)")
            expectEqual(CertificatePlan.provesInOwnZone(domain, ACMESettings(), zone: zone), isOwn, "\(domain)")
        }
        var settings = ACMESettings()
        #expect(!CertificatePlan.provesInOwnZone("shop.\(zone)", settings, zone: zone))
        settings.dnsHook = "https://dns.example.com"
        #expect(CertificatePlan.provesInOwnZone("shop.\(zone)", settings, zone: zone))
    }
}
