// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// `why` for the faults of a node that need another time of day.
    @Suite struct ClockFindings {
        private static func finding(_ code: String, of name: String, by node: TestDevCluster.Node) async throws
            -> JSONValue?
        {
            try await node.json("why", "node", name)["findings"].array.first { $0["code"].string == code }
        }

        @Test func `a wrong clock is a finding until it is set`() async throws {
            try await withDevCluster("clock", nodes: 3, runtime: "simulated") { cluster in
                let (first, third) = (cluster.nodes[0], cluster.nodes[2])
                try await cluster.kill9(third)
                try await cluster.start(third, clock: try await ShiftedClock(seconds: 600, in: cluster.directory))
                let found = try await eventually("the clock is reported", within: .seconds(180)) {
                    try await Self.finding("clock_apart", of: third.name, by: first)
                }
                expectEqual(found["message"].string?.contains("ahead"), true, "\(found)")
                try await expectEqual(Self.finding("clock_apart", of: first.name, by: first), nil)
                try await cluster.kill9(third)
                try await cluster.start(third)
                try await eventually("the finding is gone", within: .seconds(180)) {
                    try await Self.finding("clock_apart", of: third.name, by: first) == nil
                }
            }
        }

        @Test func `a certificate that was not renewed points to its dead node`() async throws {
            try await withDevCluster("oldcert", nodes: 3, runtime: "simulated") { cluster in
                let (first, third) = (cluster.nodes[0], cluster.nodes[2])
                try await eventually("every node has reported its certificate") {
                    try await first.json("security", "certs", "status")["items"].array
                        .compactMap { $0["serial"].string }.count == 3
                }
                for node in cluster.nodes { try await cluster.kill9(node) }
                for node in cluster.nodes { try await cluster.forgetTime(of: node) }
                let clock = try await ShiftedClock(seconds: 75 * 86_400, in: cluster.directory)
                for node in cluster.nodes.prefix(2) { try await cluster.start(node, clock: clock) }
                let found = try await eventually("the certificate is reported", within: .seconds(120)) {
                    let found = try await Self.finding("certificate_old", of: third.name, by: first)
                    return found?["caused_by"]["code"].string == "node_down" ? found : nil
                }
                try await cluster.start(third, clock: clock)
                try await cluster.waitState("ready", of: third, seenBy: first)
                let words = (found["command"].string ?? "").split(separator: " ").dropFirst().map(String.init)
                try await first.cli(words).checked()
                try await expectEqual(Self.finding("certificate_old", of: third.name, by: first), nil)
            }
        }
    }
}
