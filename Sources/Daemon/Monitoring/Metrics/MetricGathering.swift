// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// One line of an answer.
package struct MetricSeries: Hashable, Sendable {
    /// With `__name__`.
    package var labels: [String: String]
    /// One for each point; NaN where nothing was measured.
    package var values: [Double]
    /// Of means: of how many series each is made.
    package var weights: [Double]?
}

/// Makes series of what files say: the mean of each step, or the most.
struct MetricGathering {
    private struct Bins {
        var labels: [String: String]
        var isMost: Bool
        var sums: [Double]
        var counts: [UInt32]
    }

    /// Where a value of a subject goes.
    private struct Course {
        var slot: Int
        var precision: MetricPrecision
        var bins: Int
    }

    private let query: MetricQuery
    private let node: String
    private var bins: [Bins] = []
    private var known: [MetricSubject: [Course]] = [:]
    /// By the numbers of the present file.
    private var courses: [[Course]] = []
    /// The answer would be too large.
    private(set) var problem: Problem?

    init(_ query: MetricQuery, node: String) {
        self.query = query
        self.node = node
    }

    mutating func beginFile() { courses = [] }

    mutating func take(_ frames: borrowing MetricFrames) {
        guard frames.time >= query.span.start, frames.time < query.span.end, problem == nil else { return }
        while courses.count < frames.subjects.count { courses.append(courses(of: frames.subjects[courses.count])) }
        let bin = Int((frames.time - query.span.start) / query.span.step)
        for number in frames.present where !courses[number].isEmpty {
            let codes = frames.codes[number]
            for course in courses[number] where codes[course.slot] >= 0 {
                let value = course.precision.value(codes[course.slot])
                let isFirst = bins[course.bins].counts[bin] == 0
                if bins[course.bins].isMost {
                    bins[course.bins].sums[bin] = isFirst ? value : max(bins[course.bins].sums[bin], value)
                } else {
                    bins[course.bins].sums[bin] += value
                }
                bins[course.bins].counts[bin] += 1
            }
        }
    }

    private mutating func courses(of subject: MetricSubject) -> [Course] {
        if let known = known[subject] { return known }
        let courses = newCourses(of: subject)
        known[subject] = courses
        return courses
    }

    private mutating func newCourses(of subject: MetricSubject) -> [Course] {
        if let (app, _) = subject.owner {
            guard query.namespace == nil || query.namespace == app.namespace else { return [] }
        } else {
            guard query.showsNodes else { return [] }
        }
        let metrics = query.expression.metrics.filter { $0.kind == subject.kind }
        guard !metrics.isEmpty, query.target?.matches(subject, node: node) ?? true else { return [] }
        let labels = subject.labels(node: node)
        guard query.expression.selects(labels) else { return [] }
        return metrics.map { metric in
            if let excess = query.excess(bins.count + 1) {
                problem = excess
                return Course(slot: 0, precision: metric.precision, bins: 0)
            }
            var labels = labels
            labels["__name__"] = metric.rawValue
            bins.append(
                Bins(
                    labels: labels, isMost: metric.isMost, sums: Array(repeating: 0, count: query.span.count),
                    counts: Array(repeating: 0, count: query.span.count)))
            // Only minutes have the most apart.
            let slot = query.span.resolution == .minute ? metric.slot : metric.measured.slot
            return Course(slot: slot, precision: metric.precision, bins: bins.count - 1)
        }
    }

    /// Added up where that is wanted; without those that have no value.
    var series: [MetricSeries] {
        let single = bins.compactMap { bins -> MetricSeries? in
            guard bins.counts.contains(where: { $0 > 0 }) else { return nil }
            let values = zip(bins.sums, bins.counts).map { sum, count in
                count == 0 ? Double.nan : bins.isMost ? sum : sum / Double(count)
            }
            return MetricSeries(labels: bins.labels, values: values)
        }
        return query.expression.grouping.map { $0.reduced(single) } ?? single
    }
}

extension MetricExpression.Grouping {
    /// Also puts together what several nodes have reduced. The name of the metric stays.
    func reduced(_ series: [MetricSeries], isPartial: Bool = false) -> [MetricSeries] {
        var order: [[String: String]] = []
        var groups: [[String: String]: MetricSeries] = [:]
        for one in series {
            let labels = one.labels.filter { $0.key == "__name__" || self.labels.contains($0.key) }
            let isFirst = groups[labels] == nil
            if isFirst { order.append(labels) }
            var group =
                groups.removeValue(forKey: labels)
                ?? MetricSeries(
                    labels: labels, values: Array(repeating: .nan, count: one.values.count),
                    weights: operation == .avg ? Array(repeating: 0, count: one.values.count) : nil)
            for index in one.values.indices where !one.values[index].isNaN && index < group.values.count {
                let weight = one.weights?[index] ?? 1
                add(isPartial || operation != .count ? one.values[index] : 1, weight, to: &group, at: index)
            }
            groups[labels] = group
        }
        return order.compactMap { groups[$0] }
    }

    private func add(_ value: Double, _ weight: Double, to group: inout MetricSeries, at index: Int) {
        let old = group.values[index]
        switch operation {
        case .sum, .count: group.values[index] = old.isNaN ? value : old + value
        case .max: group.values[index] = old.isNaN ? value : Swift.max(old, value)
        case .min: group.values[index] = old.isNaN ? value : Swift.min(old, value)
        case .avg:
            let all = (group.weights?[index] ?? 0) + weight
            group.values[index] = old.isNaN ? value : old + (value - old) * weight / all
            group.weights?[index] = all
        }
    }
}

/// Between nodes: eight bytes for a value, so that an answer is quickly made and read.
extension MetricSeries: Codable {
    private enum CodingKeys: String, CodingKey { case labels, values, weights }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        labels = try container.decode([String: String].self, forKey: .labels)
        values = Self.numbers(try container.decode(Data.self, forKey: .values))
        weights = try container.decodeIfPresent(Data.self, forKey: .weights).map(Self.numbers)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(labels, forKey: .labels)
        try container.encode(Self.data(values), forKey: .values)
        try container.encodeIfPresent(weights.map(Self.data), forKey: .weights)
    }

    private static func data(_ numbers: [Double]) -> Data {
        var data = Data(capacity: numbers.count * 8)
        for number in numbers { withUnsafeBytes(of: number.bitPattern.littleEndian) { data.append(contentsOf: $0) } }
        return data
    }

    private static func numbers(_ data: Data) -> [Double] {
        data.withUnsafeBytes { bytes in
            (0..<bytes.count / 8).map { index in
                Double(
                    bitPattern: UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: index * 8, as: UInt64.self)))
            }
        }
    }
}
