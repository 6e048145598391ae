// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct RouteErrorsTests {
    private let address = WebAddress(domain: "a.example", path: "/")

    private func routes(maintenance: Bool? = nil) throws -> [WebRouteRow] {
        var spec = WebRouteSpec(app: "shop")
        spec.maintenance = maintenance
        return try WebPlanTests.ground([("a.example", spec)]).state.read { try RouteErrors.watchedRoutes($0) }
    }

    private func add(_ requests: Int64, _ failed: Int64, on node: NodeID, second: Int64, to errors: inout RouteErrors) {
        let count = RouteErrors.Count(address: address, requests: requests, errors: failed)
        errors.add([count], from: node, now: Timestamp(milliseconds: second * 1_000))
    }

    @Test func `errors of all nodes add up to an alert that ends after two minutes`() throws {
        var errors = RouteErrors()
        let routes = try routes()
        add(9_000, 9_000, on: "n1", second: 0, to: &errors)
        add(500, 0, on: "n2", second: 0, to: &errors)
        #expect(errors.alerts(routes, now: Timestamp(milliseconds: 0)).isEmpty, "old errors do not count")
        add(9_050, 9_006, on: "n1", second: 5, to: &errors)
        #expect(errors.alerts(routes, now: Timestamp(milliseconds: 5_000)).isEmpty, "six errors are too few")
        // The daemon of n2 has restarted.
        add(50, 6, on: "n2", second: 5, to: &errors)
        let alert = try #require(errors.alerts(routes, now: Timestamp(milliseconds: 5_000)).first)
        expectEqual(alert.rule, "route_errors")
        expectEqual(alert.name, "shop")
        #expect(alert.message.contains("12 of 100 requests"))
        #expect(errors.alerts(routes, now: Timestamp(milliseconds: 125_000)).isEmpty)
    }

    @Test func `a small share of errors and a route in maintenance raise no alert`() throws {
        var errors = RouteErrors()
        add(0, 0, on: "n1", second: 0, to: &errors)
        add(10_000, 499, on: "n1", second: 5, to: &errors)
        #expect(errors.alerts(try routes(), now: Timestamp(milliseconds: 5_000)).isEmpty)
        #expect(try routes(maintenance: true).isEmpty)
    }
}
