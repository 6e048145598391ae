// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct MetricsCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "metrics", abstract: "[internal] Show resource usage, ingestion and alerts.",
        discussion: "It uses Prometheus and Alertmanager if it finds them, and otherwise Hivemind's own metrics.",
        subcommands: [CPUUsage.self, MemoryUsage.self, Ingestion.self, Query.self, Alerts.self])

    public init() {}
}

/// The window that ends now.
func window(since text: String) throws -> Window {
    let seconds = try parseSeconds(text)
    guard (1...3650 * 86400).contains(seconds) else {
        throw HopsError(.invalid, "invalid --since `\(text)`", hint: "use 1s to 3650d")
    }
    return Window(seconds: seconds, endingAt: Timestamp.now.microseconds / 1_000_000 + 1)
}

private struct Query: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query", abstract: "[internal] Run a PromQL query.",
        discussion: "Without Prometheus, Hivemind answers NAME{label=\"x\"} and sum by (label) (NAME).")
    @Argument(help: "The query.") var promql: String
    @Option("Query this much history, such as 1h (default: the current values).", valueName: "duration")
    var since: String?
    @OptionGroup var from: SourceOptions
    @OptionGroup var charts: ChartOption
    @OptionGroup var options: ClusterOptions

    func run() throws {
        guard !promql.trimmed.isEmpty else { throw HopsError(.invalid, "the query is empty") }
        let (platform, output, range) = (try options.platform(url: from.url), options.output, try since.map(window))
        let prometheus = try from.prometheus(on: platform).map(Prometheus.init)
        let source = Value.text(prometheus == nil ? "hivemind" : "prometheus")
        let isDrawn = charts.isDrawn(on: output)
        let columns =
            switch (output.isJSON, range == nil) {
            case (true, true): ["metric", "time", "value", "source"]
            case (true, false): ["metric", "points", "source"]
            case (false, true): ["SERIES", "VALUE"]
            case (false, false): ["SERIES", "LAST", "MIN", "MAX"] + (isDrawn ? ["TREND"] : [])
            }
        var (count, latest) = (0, Series?.none)
        try output.stream(columns) { row in
            func print(_ series: Series) throws {
                guard let last = series.points.last else { return }
                (count, latest) = (count + 1, series)
                if let range, !output.isJSON {
                    let numbers = [last.value, series.finiteValues.min(), series.finiteValues.max()]
                    let trend = isDrawn ? [Chart(series, in: range, width: 30).sparkline] : []
                    try row(([series.notation] + numbers.map { $0.map(rounded) ?? "-" } + trend).map(Value.text))
                } else if range != nil {
                    try row([series.labelsJSON, series.pointsJSON, source])
                } else {
                    // A range selector, such as `up[5m]`, has several points.
                    for (time, value) in series.points {
                        let name = series.notation + (series.points.count > 1 ? " @\(jsonNumber(time).plainText)" : "")
                        try row(
                            output.isJSON
                                ? [series.labelsJSON, jsonNumber(time), jsonNumber(value), source]
                                : [.text(name), jsonNumber(value)])
                    }
                }
            }
            if let prometheus {
                return try platform.suggestingHivemind { try prometheus.query(promql, over: range, each: print) }
            }
            for var series in try platform.history(promql, over: range ?? window(since: "30s")) {
                if range == nil { series.points = series.points.suffix(1) }
                try print(series)
            }
        }
        guard isDrawn, count == 1, let latest, let range else { return }
        try output.line("\n" + Chart(latest, in: range, width: Chart.fullWidth).drawing(format: rounded))
    }
}
