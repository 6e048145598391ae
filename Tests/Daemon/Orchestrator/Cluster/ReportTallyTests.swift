// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Testing

@Suite struct ReportTallyTests {
    @Test func `an index is released when every serving node has reported it`() {
        var tally = ReportTally()
        tally.setServing(["a", "b"])
        tally.heard(of: "a", inForce: 7, hasIPv6: false)
        #expect(!tally.isReleased(5))
        tally.heard(of: "b", inForce: 5, hasIPv6: false)
        #expect(tally.isReleased(5) && !tally.isReleased(6))
        tally.setServing(["a"])
        #expect(tally.isReleased(7))
        tally.setServing(["a", "b"])
        #expect(!tally.isReleased(7), "a node that returns counts again")
    }

    @Test func `IPv6 is shared when every serving node has it`() {
        var tally = ReportTally()
        tally.heard(of: "a", inForce: 1, hasIPv6: true)
        tally.setServing(["a", "b"])
        expectEqual(tally.isIPv6Shared, nil)
        tally.heard(of: "b", inForce: 1, hasIPv6: false)
        expectEqual(tally.isIPv6Shared, false)
        tally.heard(of: "b", inForce: 1, hasIPv6: true)
        tally.heard(of: "down", inForce: 1, hasIPv6: false)
        expectEqual(tally.isIPv6Shared, true)
        tally.setServing(["a", "b", "down", "new"])
        expectEqual(tally.isIPv6Shared, false)
        tally.setServing(["a", "b", "new"])
        expectEqual(tally.isIPv6Shared, nil)
    }

    @Test func `the rate of reports has a limit, and small clusters report at once`() {
        expectEqual(ReportTally.pauseMilliseconds(nodes: 5), 5)
        for nodes in [30, 100, 200] { #expect(nodes * 1000 / ReportTally.pauseMilliseconds(nodes: nodes) < 600) }
        #expect(ReportTally.pauseMilliseconds(nodes: 5000) < 500, "reports are also the heartbeats")
    }
}
