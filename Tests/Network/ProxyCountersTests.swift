// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import ContainerNetwork

@Suite struct ProxyCountersTests {
    /// Some of the columns of HAProxy 2.6, in its order.
    private static func answer(_ lines: (name: String, requests: Int, forwarded: Int, errors: Int, response: Int)...)
        -> String
    {
        "# pxname,svname,lbtot,hrsp_5xx,req_tot,rtime,\n"
            + lines.map { "\($0.name),BACKEND,\($0.forwarded),\($0.errors),\($0.requests),\($0.response),\n" }.joined()
            + "\n"
    }

    @Test func `what was counted before the daemon began is not its own, and what comes is added up`() {
        var counters = ProxyCounters()
        counters.add(Self.answer(("route_a", 100, 90, 5, 20)))
        expectEqual(counters.totals, ["route_a": .init(responseMilliseconds: 20)])
        counters.add(Self.answer(("route_a", 110, 95, 6, 30), ("route_b", 3, 0, 0, 0)))
        expectEqual(
            counters.totals["route_a"], .init(requests: 10, forwarded: 5, errors: 1, responseMilliseconds: 30))
        expectEqual(counters.totals["route_b"], .init(requests: 3))
    }

    @Test func `a change of the proxy, which counts from nothing then, loses none and counts none twice`() {
        var counters = ProxyCounters()
        counters.beginAnew()
        counters.add(Self.answer(("route_a", 10, 10, 0, 1)))
        counters.beginAnew()
        // More than before, and all of them new.
        counters.add(Self.answer(("route_a", 12, 11, 2, 1)))
        expectEqual(counters.totals["route_a"]?.requests, 22)
        expectEqual(counters.totals["route_a"]?.errors, 2)
        counters.add(Self.answer(("route_b", 1, 1, 0, 1)))
        expectEqual(Array(counters.totals.keys), ["route_b"], "a route that is gone is forgotten")
    }

    @Test func `services that share a route are counted apart, and their sums are those of the route`() {
        var counters = ProxyCounters()
        counters.beginAnew()
        counters.add(
            """
            # pxname,svname,lbtot,hrsp_5xx,req_tot,rtime,
            route_a,goal0_1,70,1,70,10,
            route_a,goal1_1,10,2,10,20,
            route_a,goal1_2,10,3,10,40,
            route_a,BACKEND,90,7,100,15,
            route_b,s1,5,0,5,1,
            route_b,BACKEND,5,0,5,1,

            """)
        // What was refused or found nobody is the first one's.
        expectEqual(
            counters.totals["route_a"], .init(requests: 80, forwarded: 70, errors: 2, responseMilliseconds: 10))
        expectEqual(
            counters.totals[ProxyCounters.name(of: "route_a", goal: 1)],
            .init(requests: 20, forwarded: 20, errors: 5, responseMilliseconds: 30))
        expectEqual(counters.totals["route_b"]?.requests, 5)
        expectEqual(counters.totals.count, 3)
    }

    @Test func `what a cookie or a rule has sent to a server went on to the app as well`() {
        var counters = ProxyCounters()
        counters.beginAnew()
        counters.add(
            """
            # pxname,svname,lbtot,hrsp_5xx,req_tot,rtime,
            route_a,s1,1,0,30,4,
            route_a,s2,1,0,20,4,
            route_a,BACKEND,2,0,55,4,
            route_b,goal0_1,0,0,9,6,
            route_b,goal1_1,0,0,1,8,
            route_b,BACKEND,0,0,10,6,

            """)
        expectEqual(counters.totals["route_a"], .init(requests: 55, forwarded: 50, responseMilliseconds: 4))
        expectEqual(counters.totals["route_b"], .init(requests: 9, forwarded: 9, responseMilliseconds: 6))
        expectEqual(counters.totals["route_b/1"], .init(requests: 1, forwarded: 1, responseMilliseconds: 8))
    }

    @Test(arguments: [
        "", "\n", "# pxname\nroute_a", "Unknown command\n", "# pxname,svname,lbtot,hrsp_5xx,req_tot,rtime,\nroute",
    ])
    func `an answer that says nothing is no crash`(_ answer: String) {
        var counters = ProxyCounters()
        counters.add(answer)
        #expect(counters.totals.isEmpty)
        counters.add(Self.answer(("route_a", 10, 10, 0, 1)))
        expectEqual(counters.totals["route_a"]?.requests, 0, "nobody knows since when it counts")
    }
}
