// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// What came by a route to all nodes within the last minute.
struct RouteTraffic {
    static let names =
        "hivemind_route_requests_per_second,hivemind_route_errors_per_second,hivemind_route_response_milliseconds"

    private(set) var requestsPerSecond = 0.0
    private(set) var errorsPerSecond = 0.0
    /// Nil while nobody was answered.
    var responseMilliseconds: Double? { weight > 0 ? weighted / weight : nil }

    /// Of times to answer: a node that answers more counts more.
    private var weighted = 0.0
    private var weight = 0.0

    /// By address.
    static func all(_ view: MetricsRangeView) -> [String: RouteTraffic] {
        var routes: [String: RouteTraffic] = [:]
        // Of services that share a route each has its own.
        let nodes = Dictionary(grouping: view.series) { series in
            ["route", "node", "app", "service"].map { series.labels[$0] ?? "" }
        }
        for (labels, series) in nodes {
            func mean(_ name: String) -> Double? {
                let values = series.first { $0.labels["__name__"] == name }?.points.compactMap(\.last) ?? []
                return values.isEmpty ? nil : values.reduce(0, +) / Double(values.count)
            }
            let requests = mean("hivemind_route_requests_per_second") ?? 0
            var route = routes[labels[0]] ?? RouteTraffic()
            route.requestsPerSecond += requests
            route.errorsPerSecond += mean("hivemind_route_errors_per_second") ?? 0
            if let response = mean("hivemind_route_response_milliseconds"), requests > 0 {
                route.weighted += response * requests
                route.weight += requests
            }
            routes[labels[0]] = route
        }
        return routes
    }
}
