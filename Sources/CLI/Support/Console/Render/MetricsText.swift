// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import Model

/// What was used in the course of time, a line for each series.
package struct MetricsText {
    static let chartColumns = 30
    private static let blocks = Array("▁▂▃▄▅▆▇█")
    private static let nameLabel = "__name__"
    private static let mostMark = "_max_bytes"

    private let series: [MetricsRangeView.Series]
    /// The highest of each step, by what it belongs to.
    private var most: [[String: String]: Double] = [:]
    private let begin: Double
    private let end: Double

    package init(_ view: MetricsRangeView) {
        let names = Set(view.series.compactMap { $0.labels[Self.nameLabel] })
        var shown: [MetricsRangeView.Series] = []
        for one in view.series {
            var labels = one.labels
            let name = labels[Self.nameLabel] ?? ""
            let measured = name.hasSuffix(Self.mostMark) ? "\(name.dropLast(Self.mostMark.count))_bytes" : name
            guard measured != name, names.contains(measured) else {
                shown.append(one)
                continue
            }
            labels[Self.nameLabel] = measured
            most[labels] = one.values.max()
        }
        series = shown
        let times = view.series.flatMap { [$0.points.first?.first, $0.points.last?.first].compactMap(\.self) }
        begin = times.min() ?? 0
        end = (times.max() ?? 0) + Double(max(1, view.step))
    }

    package var names: [String] { series.map { Self.subject($0.labels) } }

    package var table: Table {
        return Table(
            [
                .namespace(series.compactMap { $0.labels["namespace"] }), "OF", .wide("TASK"), .wide("NODE"), "WHAT",
                .right("LAST"), .right("MEAN"), .right("MOST"), "CHART",
            ], of: series
        ) { one in
            let name = one.labels[Self.nameLabel] ?? "", values = one.values
            func cell(_ value: Double?) -> Cell { Cell(value.map { Self.text($0, of: name) }) }
            return [
                Cell(one.labels["namespace"]), Cell(Self.subject(one.labels)), Cell(one.labels["task"]),
                Cell(one.labels["node"]), Cell(Self.title(name, port: one.labels["port"])), cell(values.last),
                cell(values.isEmpty ? nil : values.reduce(0, +) / Double(values.count)),
                cell(most[one.labels] ?? values.max()), Cell(chart(one)),
            ]
        }
    }

    /// As a target names it; what was added up by its labels.
    private static func subject(_ labels: [String: String]) -> String {
        if let route = labels["route"] { return route }
        guard let app = labels["app"] else {
            return labels["node"].map { "node \($0)" } ?? labels["namespace"] ?? labels["service"] ?? "all"
        }
        let service = labels["service"].flatMap { $0 == app ? nil : "\(app)/\($0)" } ?? app
        return labels["replica"].map { "\(service).\($0)" } ?? labels["task"] ?? service
    }

    /// `hivemind_task_network_sent_bytes_per_second` is `network sent`.
    private static func title(_ name: String, port: String?) -> String {
        var title = Substring(name)
        for start in ["hivemind_task_", "hivemind_node_", "hivemind_route_", "hivemind_port_"]
        where title.hasPrefix(start) {
            title = title.dropFirst(start.count)
        }
        for unit in ["_percent", "_per_second", "_bytes", "_milliseconds"] where title.hasSuffix(unit) {
            title = title.dropLast(unit.count)
        }
        return String(title.map { $0 == "_" ? " " : $0 }) + (port.map { " \($0)" } ?? "")
    }

    private static func text(_ value: Double, of name: String) -> String {
        let bytes = Format.bytes(Int64(min(max(0, value), 0x1p62)))
        if name.hasSuffix("_bytes_per_second") { return "\(bytes)/s" }
        if name.hasSuffix("_bytes") { return bytes }
        if name.hasSuffix("_milliseconds") { return Format.milliseconds(value) }
        return UsageText.percent(value) + (name.hasSuffix("_percent") ? " %" : "")
    }

    /// All charts begin and end at the same time; where nothing was measured there is a blank. The highest block is the highest value.
    private func chart(_ series: MetricsRangeView.Series) -> String {
        var sums = Array(repeating: (sum: 0.0, count: 0.0), count: Self.chartColumns)
        for point in series.points where point.count == 2 {
            let column = Int((point[0] - begin) / (end - begin) * Double(Self.chartColumns))
            guard sums.indices.contains(column) else { continue }
            sums[column].sum += point[1]
            sums[column].count += 1
        }
        let means = sums.map { $0.count > 0 ? $0.sum / $0.count : nil }
        let highest = means.compactMap(\.self).max() ?? 0
        var chart = ""
        // Fewer points than columns: each goes on until the next one.
        let width = Double(Self.chartColumns), points = series.points
        let isSparse = (points.count > 1 ? points[1][0] - points[0][0] : end - begin) / (end - begin) * width > 1
        var last: Double?
        for mean in means {
            last = mean ?? (isSparse ? last : nil)
            guard let last else {
                chart.append(" ")
                continue
            }
            let level = highest > 0 ? Int(last / highest * Double(Self.blocks.count - 1) + 0.5) : 0
            chart.append(Self.blocks[min(max(0, level), Self.blocks.count - 1)])
        }
        while chart.last == " " { chart.removeLast() }
        return chart
    }
}

extension MetricsRangeView {
    /// Without tasks of which nothing was measured any more while others went on. Their nodes may be a few steps behind.
    package var present: MetricsRangeView {
        func last(_ series: Series) -> Double { series.points.last?.first ?? 0 }
        let newest = series.map(last).max() ?? 0
        var view = self
        view.series = series.filter {
            $0.labels["task"] == nil || newest - last($0) <= max(60, 3 * Double(step))
        }
        return view
    }
}

extension MetricsRangeView.Series {
    fileprivate var values: [Double] { points.compactMap { $0.count == 2 ? $0[1] : nil } }
}
