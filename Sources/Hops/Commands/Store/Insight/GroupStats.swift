// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupStats: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stats", abstract: "Show the statistics, histograms and lineage of a feature group.",
        discussion: "Statistics are computed on first use and kept until the next insert.")
    @OptionGroup var target: NameAndVersion
    @Option("Only these features.", valueName: "a,b") var features: [String] = []
    @Flag(help: "Compute the statistics again, as a job.") var compute = false
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let (client, output) = (try global.client(), global.output)
        let result = try client.call(
            compute ? InsightOperations.computeStatistics : InsightOperations.statistics,
            StatisticsRequest(target.reference, features: features.nonEmpty))
        guard !output.isJSON else { return try output.json(result) }
        let head = ["FEATURE", "TYPE", "COUNT", "MEAN", "MIN", "MAX", "STDDEV", "NULLS", "COMPLETENESS"]
        try output.list(result.featureDescriptiveStatistics, head) { item in
            let measures = [
                item.mean?.rounded(toDigits: 6), item.min?.plainText, item.max?.plainText,
                item.stddev?.rounded(toDigits: 6), "\(item.numNullValues)", Self.completeness(item),
            ]
            return [item.featureName, "\(item.featureType)", "\(item.count)"] + measures.map { $0 ?? "-" }
        }
        for item in result.featureDescriptiveStatistics {
            guard let bars = item.histogram else { continue }
            try output.line("\nHistogram of \(item.featureName)\n" + Self.draw(bars))
        }
        let lineage = try client.call(InsightOperations.lineage, LineageRequest(target.reference))
        if !lineage.edges.isEmpty { try output.line("\nLineage\n" + lineage.drawing) }
    }

    /// Rounded down, so that 100% means that no value is missing.
    private static func completeness(_ item: FeatureStatistics) -> String? {
        guard item.count > 0 else { return nil }
        let tenths = item.numNonNullValues * 1000 / item.count
        return "\(tenths / 10).\(tenths % 10)%"
    }

    private static func draw(_ bars: [FeatureStatistics.Bar]) -> String {
        let labels = bars.map { $0.value.count > 60 ? $0.value.prefix(57) + "..." : $0.value }.map(\.printable)
        let (width, most) = (labels.map(\.count).max() ?? 0, max(1, bars.map(\.count).max() ?? 1))
        return zip(labels, bars).map { label, bar in
            let padding = width - label.count + 2 + String(most).count - String(bar.count).count
            let length = Int((bar.count * 30 + most - 1) / most)
            return "  " + label + String(repeating: " ", count: padding) + "\(bar.count)"
                + (length > 0 ? "  " + String(repeating: "█", count: length) : "")
        }.joined(separator: "\n")
    }
}
