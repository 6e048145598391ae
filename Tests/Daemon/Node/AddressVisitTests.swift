// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import AppManagement
@testable import WebRouting

@Suite struct AddressVisitTests {
    private let visit = AddressVisit(domain: "a.example", path: "/", usesHTTPS: true, nodePorts: nil, hasFronts: false)

    private func address(_ text: String) throws -> IPAddress { try #require(IPAddress(text)) }

    @Test func `a failed handshake at an address of Cloudflare names the setting that fixes it`() throws {
        let step = visit.step(
            try address("104.21.5.9"), plain: .init(outcome: .other(301)), secure: .init(outcome: .tlsFailed))
        expectEqual(step.passed, false)
        expectEqual(step.hint?.contains("DNS only"), true)
    }

    @Test func `a proxy that redirects to HTTPS and then forwards passes`() throws {
        let step = visit.step(
            try address("192.0.2.1"), plain: .init(outcome: .other(308)), secure: .init(outcome: .cluster))
        expectEqual(step.passed, true)
    }

    @Test func `a failed order is repeated when its name gets a new address, or already has the cluster's`() throws {
        let (old, node) = (try address("192.0.2.1"), try address("192.0.2.2"))
        var records = DomainRecords()
        let looks = [[old], [old], [node], [node], [old]].map { records.note($0, of: "a.example", nodes: [node]) }
        expectEqual(looks, [false, false, true, false, false])
        expectEqual(records.note([node], of: "b.example", nodes: [node]), true)
    }
}
