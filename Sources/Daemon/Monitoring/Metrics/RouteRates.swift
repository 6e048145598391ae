// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// Makes values of what the web proxy has counted: what came since the last time.
package struct RouteRates: Sendable {
    private var last: (at: Int64, traffic: [WebTraffic.Source: WebTraffic])

    /// - Parameter now: when the counts began, as the first time of `add`.
    package init(since now: Int64) { last = (now, [:]) }

    /// - Parameter now: monotonic, in milliseconds.
    package mutating func add(_ traffic: [WebTraffic], now: Int64) -> [WebTraffic.Source: MetricValues] {
        defer {
            last = (now, Dictionary(keepingFirst: traffic.map { ($0.source, $0) }))
        }
        return Dictionary(
            keepingFirst: traffic.map { one in
                var values = MetricValues()
                guard now > last.at else { return (one.source, values) }
                let before = last.traffic[one.source], seconds = Double(now - last.at) / 1000
                func since(_ counter: KeyPath<WebTraffic, Int64>) -> Double {
                    Double(max(0, one[keyPath: counter] - (before?[keyPath: counter] ?? 0)))
                }
                values[.routeRequests] = since(\.requests) / seconds
                values[.routeForwarded] = since(\.forwarded) / seconds
                values[.routeErrors] = since(\.errors) / seconds
                // A mean of what is long over says nothing of now.
                if since(\.forwarded) > 0 { values[.routeResponse] = one.responseMilliseconds.map(Double.init) }
                return (one.source, values)
            })
    }
}
