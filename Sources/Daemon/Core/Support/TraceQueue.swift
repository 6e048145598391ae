// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// Spans of this node that wait for those who want them. Nothing is kept while nobody does.
package final class TraceQueue: Sendable {
    /// More are not kept: the oldest go.
    package static let spansMax = 5_000
    /// Of requests that only read.
    private static let readsPerSpan = 10

    private struct State {
        var spans: [TraceSpan] = []
        /// Number of the first.
        var first: UInt64 = 0
        var isWanted = false
    }

    private let state = Mutex(State())

    package init() {}

    package var isWanted: Bool { state.withLock { $0.isWanted } }

    package func want(_ isWanted: Bool) {
        state.withLock { state in
            if !isWanted, state.isWanted {
                state.first += UInt64(state.spans.count)
                state.spans = []
            }
            state.isWanted = isWanted
        }
    }

    package func add(_ spans: [TraceSpan]) {
        state.withLock { state in
            guard state.isWanted else { return }
            state.spans += spans
            guard state.spans.count > Self.spansMax else { return }
            // A tenth at once, so that not every span moves all others.
            let gone = state.spans.count - Self.spansMax * 9 / 10
            state.spans.removeFirst(gone)
            state.first += UInt64(gone)
        }
    }

    /// - Parameter number: what the last call gave back as `next`; 0 at first.
    /// - Returns: those that follow, and how many have gone since.
    package func spans(from number: UInt64, max: Int) -> (spans: [TraceSpan], next: UInt64, lost: Int) {
        state.withLock { state in
            let start = Swift.max(number, state.first)
            let spans = state.spans.dropFirst(Int(start - state.first)).prefix(max)
            return (Array(spans), start + UInt64(spans.count), number == 0 ? 0 : Int(start - number))
        }
    }

    /// Records an API request. A caller's `traceparent` decides whether it is sampled. Without one, all writes and
    /// server errors are sampled, and one in ten reads.
    package func answered(
        _ method: String, _ route: @autoclosure () -> String, status: Int, microseconds: UInt64, parent header: String?
    ) {
        guard state.withLock({ $0.isWanted }) else { return }
        let parent = TraceParent(header)
        let isRead = method == "GET" || method == "HEAD"
        let isSampledByDefault: Bool = !isRead || status >= 500 || Int.random(in: 0..<Self.readsPerSpan) == 0
        guard parent?.isSampled ?? isSampledByDefault else { return }
        let end = Clock.now().milliseconds * 1_000_000, route = route()
        func random() -> String { DeployTrace.number(UInt64.random(in: 1...UInt64.max)) }
        add([
            TraceSpan(
                trace: parent?.trace ?? random() + random(), id: random(), parent: parent?.span,
                name: "\(method) \(route)", isServer: true, start: end - Int64(clamping: microseconds) * 1_000,
                end: end,
                attributes: [
                    "http.request.method": method, "http.route": route, "http.response.status_code": "\(status)",
                ], failure: status >= 500 ? "status \(status)" : nil)
        ])
    }
}
