// SPDX-License-Identifier: Apache-2.0

/// `GET /v1/metrics/range`
public struct MetricsRangeView: Hashable, Codable, Sendable {
    public struct Series: Hashable, Codable, Sendable {
        /// With `__name__`, what is measured; `node`, and where it is about one, `namespace`, `app`, `service`, `task`.
        public var labels: [String: String]
        /// Pairs of seconds since 1970 and the value, oldest first; where nothing was measured there is no pair.
        public var points: [[Double]]

        public init(labels: [String: String], points: [[Double]]) {
            self.labels = labels
            self.points = points
        }
    }

    public var series: [Series]
    /// Seconds between two points.
    public var step: Int
    /// Nodes that did not answer; nil when all did.
    public var silent: [SilentNode]?

    public init(series: [Series], step: Int, silent: [SilentNode] = []) {
        self.series = series
        self.step = step
        self.silent = silent.isEmpty ? nil : silent
    }
}
