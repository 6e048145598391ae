// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI

/// The recommendation for one service, with a chart for each resource.
struct RecommendationText {
    private static let columns: Int = 48
    private static let rows: Int = 4
    private static let blocks: [Character] = Array(" ▁▂▃▄▅▆▇█")

    private let service: ServiceRecommendation

    init(_ service: ServiceRecommendation) { self.service = service }

    var heading: String {
        "service \(service.service): \(Format.duration(seconds: service.measuredSeconds)) of metrics in the last "
            + "\(Format.duration(seconds: service.windowSeconds)), per replica\n"
    }

    var table: Table {
        Table(
            ["RESOURCE", "CURRENT", "P50", "P95", "P99", "MAX", "RECOMMENDED"], of: SizedResource.allCases
        ) { (resource: SizedResource) -> [Cell] in
            let advice: ResourceRecommendation = service[resource]
            func amount(_ value: Int64?) -> String? {
                value.map { resource == .cpu ? resource.flagValue($0) : resource.text($0) }
            }
            let usage: [Int64?] = [advice.usage?.p50, advice.usage?.p95, advice.usage?.p99, advice.usage?.max]
            let verdict: String =
                amount(advice.recommended).map { "\($0) (\(advice.action))" } ?? "\(advice.action)"
            return [Cell(resource.title), Cell(amount(advice.current) ?? "no limit")]
                + usage.map { Cell(amount($0)) } + [Cell(verdict)]
        }
    }

    var details: String {
        var lines: [String] = []
        for resource in SizedResource.allCases {
            lines += ["", "\(resource.title): \(service[resource].reason)"] + chart(resource)
        }
        var notes: [String] = service.note.map { ["note: \($0)"] } ?? []
        if service.memory.usage != nil, service.measuredSeconds < min(3600, service.windowSeconds / 2) {
            notes.append("note: this is little data; load peaks may be missing from it")
        }
        if let automatic = service.automatic {
            notes.append("sized automatically: \(automatic.rule.summary)")
            if let obstacle = automatic.obstacle { notes.append("limited: \(obstacle)") }
        }
        if let command = service.command { notes.append("to apply: \(command)") }
        return (lines + (notes.isEmpty ? [] : [""] + notes)).joined(separator: "\n") + "\n"
    }

    /// Each column shows the highest usage of its time. The top of the chart is the recommended size, or a peak above it.
    private func chart(_ resource: SizedResource) -> [String] {
        let advice: ResourceRecommendation = service[resource]
        let points: [[Int64]] = advice.points.filter { $0.count == 2 }
        guard let usage = advice.usage, let first = points.first?[0], let last = points.last?[0] else { return [] }
        let top: Int64 = max(1, usage.max, advice.recommended ?? 0)
        let span: Int64 = last - first + 10
        var peaks: [Int64?] = Array(repeating: nil, count: Self.columns)
        for point in points {
            let column: Int = min(Self.columns - 1, max(0, Int((point[0] - first) * Int64(Self.columns) / span)))
            peaks[column] = max(peaks[column] ?? 0, point[1])
        }
        var previous: Int64 = 0
        let eighths: [Int] = peaks.map { peak in
            previous = peak ?? previous
            return max(1, Int((Double(previous) / Double(top) * Double(Self.rows * 8)).rounded()))
        }
        let label: String = resource.text(top)
        func padded(_ text: String) -> String { String(repeating: " ", count: max(0, 13 - text.count)) + text }
        var lines: [String] = (0..<Self.rows).reversed().map { (row: Int) -> String in
            var bars: String = String(eighths.map { Self.blocks[min(8, max(0, $0 - row * 8))] })
            if row == Self.rows - 1, top == advice.recommended {
                bars = String(bars.map { $0 == " " ? "‾" : $0 }) + " recommended"
            }
            while bars.last == " " { bars.removeLast() }
            return padded(row == Self.rows - 1 ? label : row == 0 ? "0" : "") + " │" + bars
        }
        lines.append(padded("") + " └ \(Format.duration(seconds: span)) of usage")
        return lines
    }
}
