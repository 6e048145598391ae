// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// Durations by label set, as a Prometheus histogram and a counter of the same observations.
package final class DurationHistogram: Sendable {
    private struct Series {
        var buckets: [Int]
        var count: Int = 0
        var seconds: Double = 0
    }

    private let name: String
    private let subject: String
    private let bounds: [Double]
    private let series: Mutex<[String: Series]>

    /// - Parameters:
    ///   - name: the prefix of the metric names, such as `hivemind_job`.
    ///   - labels: all label sets, such as `result="failed"`. Each starts at zero, so that `rate` sees its first event.
    package init(_ name: String, of subject: String, bounds: [Double], labels: [String]) {
        self.name = name
        self.subject = subject
        self.bounds = bounds
        let empty: Series = Series(buckets: [Int](repeating: 0, count: bounds.count))
        series = Mutex(Dictionary(uniqueKeysWithValues: labels.map { ($0, empty) }))
    }

    package func observe(_ seconds: Double, labels: String) {
        series.withLock { series in
            guard var one = series[labels] else { return }
            for (index, bound) in bounds.enumerated() where seconds <= bound { one.buckets[index] += 1 }
            one.count += 1
            one.seconds += seconds
            series[labels] = one
        }
    }

    /// - Parameter counter: the name of the counter.
    package func text(counter: String) -> String {
        let all: [(key: String, value: Series)] = series.withLock { $0 }.sorted { $0.key < $1.key }
        let histogram: String = "\(name)_duration_seconds"
        var text: String = "# HELP \(counter) Number of \(subject) by result.\n# TYPE \(counter) counter\n"
        for (labels, one) in all { text += "\(counter){\(labels)} \(one.count)\n" }
        text += "# HELP \(histogram) Duration of \(subject).\n# TYPE \(histogram) histogram\n"
        for (labels, one) in all {
            for (bound, count) in zip(bounds, one.buckets) {
                text += "\(histogram)_bucket{\(labels),le=\"\(bound)\"} \(count)\n"
            }
            text += "\(histogram)_bucket{\(labels),le=\"+Inf\"} \(one.count)\n"
            text += "\(histogram)_sum{\(labels)} \(one.seconds)\n\(histogram)_count{\(labels)} \(one.count)\n"
        }
        return text
    }
}
