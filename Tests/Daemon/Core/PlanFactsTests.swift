// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import AppManagement
@testable import Backend

/// The id of a plan.
@Suite struct PlanFactsTests {
    private static let app = ObjectKey(name: "web")

    private static func node(
        _ availability: NodeRow.Availability = .active, _ liveness: NodeRow.Liveness = .ready
    ) -> NodeRow {
        NodeRow(
            id: "n1", name: "n1", address: "10.0.0.1", subnet: AddressRanges.standard.containers,
            availability: availability, liveness: liveness, cpuMillis: 1000, memoryBytes: 1 << 30, version: "1")
    }

    private static func facts(
        version: UInt64 = 7, image: String = "web:1", digest: String = "sha256:a", config: UInt64 = 3,
        node: NodeRow = PlanFactsTests.node(), salt: String = "s"
    ) throws -> PlanFacts {
        let asked = ServiceSpec(name: "web", image: image)
        var chosen = asked
        chosen.imageDigest = digest
        var stored = chosen
        stored.configs = [FileSpec(name: "site", target: "/site", version: config)]
        return try PlanFacts(
            version: version, asked: [asked], given: [:], chosen: [chosen], stored: [stored],
            places: PlanPlaces([node], volumes: [:]), salt: salt)
    }

    private static func refusal(_ id: String, now: PlanFacts) -> Problem? {
        do throws(Problem) {
            try now.check(id, of: app)
            return nil
        } catch { return error }
    }

    @Test func `a plan holds as long as nothing that it was made from is different`() throws {
        let id = try Self.facts().id
        #expect(id.hasPrefix("7-"))
        expectEqual(id.split(separator: "-").count, 5)
        expectEqual(Self.refusal(id, now: try Self.facts()), nil)
        // Silent for a moment.
        expectEqual(Self.refusal(id, now: try Self.facts(node: Self.node(.active, .suspect))), nil)
        #expect(try Self.facts(salt: "t").id != id)
    }

    @Test func `a plan that does not hold any more names what is different`() throws {
        let id = try Self.facts().id
        let cases: [(PlanFacts, String)] = [
            (try Self.facts(version: 9), "version ID 7, now 9"), (try Self.facts(version: 0), "the app was deleted"),
            (try Self.facts(image: "web:2"), "the requested services differ"),
            (try Self.facts(digest: "sha256:b"), "points to a different image"),
            (try Self.facts(config: 4), "a secret or config"),
            (try Self.facts(node: Self.node(.drained)), "nodes or volumes"),
            (try Self.facts(node: Self.node(.active, .down)), "nodes or volumes"),
        ]
        for (now, words) in cases {
            let refusal = try #require(Self.refusal(id, now: now))
            #expect(refusal.code == .preconditionFailed && refusal.detail.contains(words), "\(refusal)")
            expectEqual(refusal.detail.split(separator: ";").count, 2, "nothing else is: \(refusal)")
        }
    }

    @Test(arguments: [
        "", "7", "x-00000000-00000000-00000000-00000000", "7-0-0-0-0", "7-00000000-00000000-00000000-zzzzzzzz",
    ])
    func `what is no id of a plan is refused as that`(text: String) throws {
        let now = try Self.facts()
        expectEqual(Self.refusal(text, now: now)?.code, .badRequest)
    }
}
