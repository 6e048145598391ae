// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import Synchronization

/// Numbers of the API itself.
package final class APIMetrics: Sendable {
    private struct Counts {
        /// By hundreds of the status.
        var answers = [UInt64](repeating: 0, count: 6)
        var microseconds: UInt64 = 0
        var streams = 0
        var webSockets: Int = 0
        var connections: Int = 0
    }

    private let counts = Mutex(Counts())
    private let sharedPools = Mutex<RequestPools?>(nil)
    private let sources = Mutex<[@Sendable () -> String]>([])
    /// What requests took, one by one, for whoever wants that.
    package let traces = TraceQueue()

    package init() {}

    /// Adds the Prometheus text of a feature to `GET /metrics`.
    package func include(_ source: @escaping @Sendable () -> String) { sources.withLock { $0.append(source) } }

    func answered(status: Int, microseconds: UInt64) {
        counts.withLock {
            $0.answers[min(status / 100, 5)] += 1
            $0.microseconds += microseconds
        }
    }

    /// Answers so far, and what they took together.
    package struct Totals: Hashable, Sendable {
        package var answers: UInt64 = 0
        var microseconds: UInt64 = 0

        /// What an answer took on average since then; nil without any.
        package func meanMilliseconds(since before: Totals) -> Double? {
            guard answers > before.answers, microseconds >= before.microseconds else { return nil }
            let time = Double(microseconds - before.microseconds)
            return time / Double(answers - before.answers) / 1000
        }
    }

    package var totals: Totals {
        counts.withLock { counts in
            Totals(answers: counts.answers.reduce(0, +), microseconds: counts.microseconds)
        }
    }

    /// Every listener of a node is given the same metrics, so they find their shared pools here.
    func pools(_ limits: RequestLimits) -> RequestPools {
        sharedPools.withLock { known in
            let pools = known ?? RequestPools(limits)
            known = pools
            return pools
        }
    }

    func countConnections(_ change: Int) { counts.withLock { $0.connections += change } }
    func streamBegan() { counts.withLock { $0.streams += 1 } }
    func streamEnded() { counts.withLock { $0.streams -= 1 } }

    func webSocketOpened() { counts.withLock { $0.webSockets += 1 } }
    func webSocketClosed() { counts.withLock { $0.webSockets -= 1 } }

    /// The open streams, and how many of them are WebSockets.
    package var openStreams: (all: Int, webSockets: Int) { counts.withLock { ($0.streams, $0.webSockets) } }

    /// Prometheus text.
    package var text: String {
        let counts = counts.withLock { $0 }
        var text = "# HELP hivemind_api_requests_total Number of API responses by status class.\n"
        text += "# TYPE hivemind_api_requests_total counter\n"
        for (hundred, count) in counts.answers.enumerated() where count > 0 {
            text += "hivemind_api_requests_total{status=\"\(hundred)xx\"} \(count)\n"
        }
        text += "# HELP hivemind_api_request_seconds_total Total time spent handling API requests.\n"
        text += "# TYPE hivemind_api_request_seconds_total counter\n"
        text += "hivemind_api_request_seconds_total \(Double(counts.microseconds) / 1e6)\n"
        text += "# HELP hivemind_api_connections Number of open API connections.\n"
        text += "# TYPE hivemind_api_connections gauge\nhivemind_api_connections \(counts.connections)\n"
        text += "# HELP hivemind_api_streams Number of open event and log streams.\n"
        text += "# TYPE hivemind_api_streams gauge\nhivemind_api_streams \(counts.streams)\n"
        text += "# HELP hivemind_api_websockets Number of open WebSockets.\n"
        text += "# TYPE hivemind_api_websockets gauge\nhivemind_api_websockets \(counts.webSockets)\n"
        for source in sources.withLock({ $0 }) { text += source() }
        return text
    }
}
