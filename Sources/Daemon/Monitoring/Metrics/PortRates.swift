// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// Makes values of what came to published ports since the last time, and counts that only grow.
package struct PortRates: Sendable {
    private var last: (at: Int64, traffic: [HostPort: PortTraffic])
    private var totals: [HostPort: PortTraffic] = [:]

    /// - Parameter now: when the counts began, as the first time of `add`.
    package init(since now: Int64) { last = (now, [:]) }

    /// - Parameter now: monotonic, in milliseconds.
    /// - Returns: of each port all that came so far, and values of the time since.
    package mutating func add(_ traffic: [PortTraffic], now: Int64) -> [(total: PortTraffic, values: MetricValues)] {
        let before = last, seconds = Double(now - before.at) / 1000, known = totals
        last = (now, Dictionary(keepingFirst: traffic.map { ($0.port, $0) }))
        totals = [:]
        return traffic.map { one in
            // The rules count anew when they are made anew.
            func since(_ counter: KeyPath<PortTraffic, Int64>) -> Int64 {
                let old = before.traffic[one.port]?[keyPath: counter] ?? 0, new = one[keyPath: counter]
                return new >= old ? new - old : new
            }
            let led = since(\.led), refused = since(\.refused)
            var total = known[one.port] ?? PortTraffic(port: one.port)
            total.led += led
            total.refused += refused
            totals[one.port] = total
            var values = MetricValues()
            if seconds > 0 {
                values[.portConnections] = Double(led) / seconds
                values[.portRefused] = Double(refused) / seconds
            }
            return (total, values)
        }
    }
}
