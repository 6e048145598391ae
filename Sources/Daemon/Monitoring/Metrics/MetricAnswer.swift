// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

extension MetricsRangeView {
    /// - Parameter nodes: the series of each node that answered.
    package init(_ nodes: [[MetricSeries]], _ query: MetricQuery, silent: [SilentNode]) throws(Problem) {
        let all = nodes.flatMap(\.self)
        let series = query.expression.grouping.map { $0.reduced(all, isPartial: true) } ?? all
        if let excess = query.excess(series.count) { throw excess }
        let span = query.span
        self.init(
            series: series.map { one in
                Series(
                    labels: one.labels,
                    points: one.values.enumerated().compactMap { index, value in
                        value.isNaN ? nil : [Double(span.start + Int64(index) * span.step), Self.rounded(value)]
                    })
            }.sorted { Self.key($0).lexicographicallyPrecedes(Self.key($1)) }, step: Int(span.step), silent: silent)
    }

    /// Means have more digits than what they are made of has.
    private static func rounded(_ value: Double) -> Double {
        value < 1_000 ? (value * 1_000).rounded() / 1_000 : value.rounded()
    }

    private static func key(_ series: Series) -> [String] {
        ["namespace", "app", "service", "node", "task", "__name__"].map { series.labels[$0] ?? "" }
    }

    /// The same bytes as from the general encoder, in a fraction of its time and memory: there may be half a million points.
    package var json: [UInt8] {
        var text: [UInt8] = Array(#"{"series":["#.utf8)
        for (index, one) in series.enumerated() {
            if index > 0 { text.append(UInt8(ascii: ",")) }
            text += #"{"labels":"#.utf8
            // Text has no value JSON cannot hold.
            text += (try? JSON.encode(one.labels)).map { Array($0) } ?? Array("{}".utf8)
            text += #","points":["#.utf8
            for (index, point) in one.points.enumerated() {
                text += (index > 0 ? ",[" : "[").utf8
                for (index, number) in point.enumerated() {
                    if index > 0 { text.append(UInt8(ascii: ",")) }
                    if let whole = Int64(exactly: number) { text += "\(whole)".utf8 } else { text += "\(number)".utf8 }
                }
                text.append(UInt8(ascii: "]"))
            }
            text += "]}".utf8
        }
        text += "]".utf8
        if let silent, let nodes = try? JSON.encode(silent) { text += #","silent":"#.utf8 + Array(nodes) }
        text += ",\"step\":\(step)}".utf8
        return text
    }
}
