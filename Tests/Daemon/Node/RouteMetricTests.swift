// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import NodeMetrics

/// What comes by web routes and published ports, as numbers.
@Suite struct RouteMetricTests {
    private static let address = WebAddress(domain: "shop.example.com", path: "/api")
    private static let subject = MetricSubject.route(address, app: ObjectKey(name: "shop"), service: "web")

    @Test func `rates are of what came since the last time, and a quiet route has no time to answer`() throws {
        var rates = RouteRates(since: 0)
        func add(_ requests: Int64, _ errors: Int64, at seconds: Int64) throws -> MetricValues {
            let traffic = WebTraffic(
                address: Self.address, requests: requests, forwarded: requests / 2, errors: errors,
                responseMilliseconds: 40)
            return try #require(rates.add([traffic], now: seconds * 1000)[traffic.source])
        }
        try expectEqual(add(1_000, 9, at: 0)[.routeRequests], nil, "no time has gone by")
        let busy = try add(1_500, 19, at: 10)
        #expect(busy[.routeRequests] == 50 && busy[.routeForwarded] == 25 && busy[.routeErrors] == 1)
        expectEqual(busy[.routeResponse], 40)
        let quiet = try add(1_500, 19, at: 20)
        #expect(quiet[.routeRequests] == 0 && quiet[.routeResponse] == nil)
    }

    /// Of a daemon that has just begun, too: a minute's rush may be over before it looks for the second time.
    @Test func `what came before the first look counts`() throws {
        var rates = RouteRates(since: 5_000)
        let traffic = WebTraffic(address: Self.address, requests: 40, errors: 0)
        expectEqual(rates.add([traffic], now: 9_000)[traffic.source]?[.routeRequests], 10)
    }

    @Test func `files keep a route beside tasks and nodes, by minutes too`() throws {
        var values = MetricValues(), node = MetricValues()
        (values[.routeRequests], values[.routeResponse], node[.nodeMemory]) = (12.5, 40, 1024)
        func tick(_ time: Int64) -> MetricTick {
            MetricTick(
                time: time,
                entries: [.init(subject: .node, values: node), .init(subject: Self.subject, values: values)])
        }
        var written = MetricFrames(start: 0), read = MetricFrames(start: 0)
        try read.apply(written.append(tick(60))[...])
        expectEqual(read.subjects, [.node, Self.subject])
        expectEqual(read.codes, written.codes)
        var fold = MinuteFold()
        _ = fold.add(tick(60))
        _ = fold.add(tick(70))
        let finished = fold.add(tick(120))
        let minute = try #require(finished)
        let route = try #require(minute.entries.first { $0.subject == Self.subject })
        #expect(route.values[.routeRequests] == 12.5 && route.values[.routeErrors] == nil)
        expectEqual(minute.entries.first { $0.subject == .node }?.values[.nodeMemoryMost], 1024)
    }

    @Test func `connections to a port are counted over rules that count anew, and found by its app`() throws {
        let port = HostPort(8080, protocol: .tcp)
        var rates = PortRates(since: 0)
        func add(_ led: Int64, _ refused: Int64, at seconds: Int64) -> (total: PortTraffic, values: MetricValues) {
            rates.add([PortTraffic(port: port, led: led, refused: refused)], now: seconds * 1000)[0]
        }
        expectEqual(add(50, 10, at: 10).values[.portConnections], 5)
        let anew = add(20, 0, at: 20)
        #expect(anew.values[.portConnections] == 2 && anew.values[.portRefused] == 0)
        expectEqual(anew.total, PortTraffic(port: port, led: 70, refused: 10))

        let subject = MetricSubject.port(port, app: ObjectKey(name: "shop"), service: "web")
        for (target, isFound) in [
            ("shop", true), ("shop/web", true), ("shop/db", false), ("shop.1", false), ("a", false),
        ] {
            try expectEqual(MetricTarget(target).matches(subject, node: "a"), isFound, "\(target)")
        }
        let tick = MetricTick(
            time: 60, entries: [.init(subject: subject, values: anew.values, connections: anew.total)])
        let text = MetricText.text(tick, node: "a")
        let labels = #"{node="a",namespace="default",app="shop",service="web",port="8080/tcp"}"#
        #expect(text.contains("hivemind_port_connections_total\(labels) 70\n"), "\(text)")
        #expect(text.contains("hivemind_port_refused_total\(labels) 10\n"), "\(text)")
        var written = MetricFrames(start: 0), read = MetricFrames(start: 0)
        try read.apply(written.append(tick)[...])
        expectEqual(read.subjects, [subject])
        expectEqual(read.codes, written.codes)
    }

    @Test func `a route is found by its domain, its app and its service, and Prometheus has its counters`() throws {
        for (target, isFound) in [
            ("shop.example.com", true), ("shop.example.com/api", true), ("shop", true), ("shop/web", true),
            ("shop/db", false), ("shop.1", false), ("example.com", false),
        ] {
            try expectEqual(MetricTarget(target).matches(Self.subject, node: "a"), isFound, "\(target)")
        }
        try expectEqual(MetricExpression("requests_per_second").metrics, [.routeRequests])
        var values = MetricValues()
        values[.routeResponse] = 40
        let entry = MetricTick.Entry(
            subject: Self.subject, values: values, traffic: WebTraffic(address: Self.address, requests: 7, errors: 1))
        let text = MetricText.text(MetricTick(time: 0, entries: [entry]), node: "a")
        let labels = #"{node="a",namespace="default",app="shop",service="web",route="shop.example.com/api"}"#
        #expect(
            text.contains("# TYPE hivemind_route_requests_total counter\nhivemind_route_requests_total\(labels) 7\n"))
        #expect(text.contains("# TYPE hivemind_route_response_seconds gauge\n"), "\(text)")
        #expect(text.contains("hivemind_route_response_seconds\(labels) 0.04\n"), "\(text)")
        #expect(!text.contains("hivemind_app_tasks"), "a route is no task")
    }
}
