// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Glibc
internal import HopsModel
internal import HopsTerminal

struct ChartOption: ParsableArguments {
    @Flag(inversion: .prefixedNo, help: "Draw or omit charts (default: draw them on a terminal).") var chart: Bool?

    func isDrawn(on output: Output) -> Bool { !output.isJSON && chart ?? (isatty(1) == 1) }
}

/// A bar chart of block characters. Its scale includes zero, and it is blank where there is no data.
struct Chart {
    private static let blocks = Array(" ▁▂▃▄▅▆▇█")
    private let columns: [Double?]
    private let window: Window
    private let low, high: Double

    /// A column shows its highest point, so a short peak stays visible.
    init(_ series: Series, in window: Window, width: Int) {
        var columns = [Double?](repeating: nil, count: width)
        func column(_ time: Double) -> Int {
            let share = (time - Double(window.start)) / Double(max(1, window.end - window.start))
            return Int(min(max(share * Double(width), 0), Double(width - 1)))
        }
        let (points, step) = (series.points.filter { $0.value.isFinite && $0.time.isFinite }, Double(window.step))
        for ((time, value), next) in zip(points, points.dropFirst().map(\.time) + [.infinity]) {
            // A sample that is a little late leaves no gap.
            let end = next - time < 3 * step ? next : time + step
            for index in column(time)...max(column(time), column(end) - 1) {
                columns[index] = max(columns[index] ?? value, value)
            }
        }
        (self.columns, self.window) = (columns, window)
        (low, high) = (min(series.finiteValues.min() ?? 0, 0), max(series.finiteValues.max() ?? 0, 0))
    }

    var sparkline: String { rows(height: 1)[0] }

    /// The width for a chart with axes.
    static var fullWidth: Int {
        var size = winsize()
        let width = ioctl(1, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
        return min(max(width - 16, 20), 120)
    }

    /// The chart with both axes.
    func drawing(format: (Double) -> String) -> String {
        let bars = rows(height: 8)
        let labels = [0: format(high), bars.count - 1: format(low)]
        let margin = labels.values.map(\.count).max() ?? 0
        func spaces(_ count: Int) -> String { String(repeating: " ", count: max(0, count)) }
        var lines = bars.enumerated().map { index, bar in
            labels[index].map { spaces(margin - $0.count) + $0 + " ┤" + bar } ?? spaces(margin) + " │" + bar
        }
        let start = String(Timestamp(microseconds: window.start * 1_000_000).description.prefix(16)) + "Z"
        lines.append(spaces(margin) + " └" + String(repeating: "─", count: columns.count))
        lines.append(spaces(margin + 2) + start + spaces(columns.count - start.count - 3) + "now")
        return lines.joined(separator: "\n")
    }

    private func rows(height: Int) -> [String] {
        // Halves keep the difference of huge numbers finite.
        let span = high / 2 - low / 2
        let eighths = columns.map { value in
            value.map { span > 0 ? max(1, Int((($0 / 2 - low / 2) / span * Double(height * 8)).rounded())) : 1 } ?? 0
        }
        return (0..<height).reversed().map { row in String(eighths.map { Self.blocks[min(max($0 - row * 8, 0), 8)] }) }
    }
}
