// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

@Suite struct VirtualAddressTests {
    @Test func `a namespace with a quota leaves addresses for the others`() throws {
        let fixture = try StateFixture(withNode: false), range = try #require(IPv4Subnet("10.51.0.0/24"))
        let ranges = AddressRanges(containers: AddressRanges.standard.containers, virtual: range)
        try fixture.apply(.initializeCluster(InitializeCluster(clusterID: "c", ranges: ranges)))
        try fixture.rise()
        func deploy(_ name: String, in namespace: String) throws -> Problem? {
            try fixture.apply(.putQuota(PutQuota(namespace: namespace, limits: NamespaceQuota(apps: 1_000))))
            let spec = AppSpec(key: ObjectKey(namespace: namespace, name: name), services: [StateFixture.service(name)])
            return try fixture.refusal(.putApp(PutApp(spec: spec)))
        }
        let accepted: Int = try (0..<256).count { try deploy("a\($0)", in: "team") == nil }
        #expect((180...192).contains(accepted))
        try expectEqual(deploy("web", in: "shop"), nil)
    }

    /// Members of a mixed cluster must choose the same addresses.
    @Test(arguments: UInt64(1)...3)
    func `services get the addresses that a search of the whole pool gives`(seed: UInt64) throws {
        let fixture = try StateFixture(withNode: false), range = try #require(IPv4Subnet("10.51.0.0/24"))
        let ranges = AddressRanges(containers: AddressRanges.standard.containers, virtual: range)
        try fixture.apply(.initializeCluster(InitializeCluster(clusterID: "c", ranges: ranges)))
        var random = SplitMix64(seed: seed)
        var apps: [String: [IPv4Address]] = [:], released: [IPv4Address: Timestamp] = [:]
        var refused = 0, reused = 0
        for number in 0..<120 {
            if number % 3 == 2, let app = apps.keys.sorted().randomElement(using: &random) {
                try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: app))))
                try fixture.apply(.removeApp(AppChange(app: ObjectKey(name: app))))
                for address in apps.removeValue(forKey: app) ?? [] { released[address] = fixture.now }
                continue
            }
            let names = (0..<Int.random(in: 1...9, using: &random)).map { "s\($0)" }
            try fixture.apply(StateFixture.put("a\(number)", names.map { StateFixture.service($0) }), after: 2_000)
            var expected: [IPv4Address] = []
            for _ in names {
                let next = AddressPool.next(
                    in: range, usable: AddressPool.virtualOffsets(of: range),
                    used: Set(apps.values.joined()).union(expected), released: released, now: fixture.now)
                if let next { expected.append(next) }
            }
            if expected.count < names.count { (expected, refused) = ([], refused + 1) }
            try expectEqual(fixture.services("a\(number)").map(\.vip), expected, "seed \(seed), app \(number)")
            if !expected.isEmpty { apps["a\(number)"] = expected }
            for address in expected where released.removeValue(forKey: address) != nil { reused += 1 }
        }
        #expect(reused > 0, "\(refused) apps were refused")
    }
}
