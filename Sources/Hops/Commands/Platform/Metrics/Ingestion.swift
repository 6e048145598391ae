// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsFeatures
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct Ingestion: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fg", abstract: "[internal] Show when and how much data arrived in a feature group.")
    @OptionGroup var target: NameAndVersion
    @Option(help: .init("How much history to show.", valueName: "duration")) var since = "24h"
    @OptionGroup var charts: ChartOption
    @OptionGroup var global: GlobalOptions

    private struct Report: Encodable {
        var name: String
        var version: Int
        var lastCommit: Commit?
        var sinceSeconds, rowsWritten, bytesWritten: Int64
        var commits: [Commit]
        var jobs: [JobRun]
        var failedRuns: Int
        var lastFailure: JobRun?
        let source = "store"
    }

    func run() throws {
        let (window, client, output) = (try window(since: since), try global.client(), global.output)
        let group = try client.call(GroupOperations.get, target.reference)
        let all = try client.call(GroupOperations.commits, group.reference).sorted { $0.id < $1.id }
        let commits = all.filter { $0.time.microseconds >= window.start * 1_000_000 }
        let prefix = "\(group.name)_\(group.version)_"
        let jobs = try client.call(JobOperations.list, Empty()).filter {
            $0.name.hasBytePrefix(prefix) && !$0.name.dropFirst(prefix.count).contains(where: \.isNumber)
        }
        let failures = try jobs.flatMap { try client.call(JobOperations.runs, JobRunsRequest(name: $0.name)) }.filter {
            [.failed, .killed].contains($0.finalStatus) && $0.submissionTime.microseconds >= window.start * 1_000_000
        }
        let report = Report(
            name: group.name, version: group.version, lastCommit: all.last, sinceSeconds: window.end - window.start,
            rowsWritten: commits.map(\.rows).reduce(0, &+), bytesWritten: commits.map(\.bytes).reduce(0, &+),
            commits: commits, jobs: jobs, failedRuns: failures.count, lastFailure: failures.max { $0.id < $1.id })
        guard !output.isJSON else { return try output.json(report) }
        func ago(_ time: Timestamp) -> String { age(since: time.microseconds / 1000) + " ago" }
        let written = [
            counted(report.rowsWritten, "row"), byteSize(Double(report.bytesWritten)), counted(commits.count, "commit"),
        ]
        try output.details([
            ("Feature group", "\(group.name), version \(group.version)"),
            ("Last commit", all.last.map { "\($0.time) (\(ago($0.time))), \(counted($0.rows, "row"))" } ?? "never"),
            ("Last \(since)", written.joined(separator: ", ")),
            ("Failed runs", "\(report.failedRuns) in the last \(since)"),
            (
                "Last failure",
                report.lastFailure.map { "\(ago($0.submissionTime)), \($0.name): \($0.message ?? "killed")" }
            ),
        ])
        if charts.isDrawn(on: output), !commits.isEmpty {
            let width = Chart.fullWidth
            let seconds = max(1, (report.sinceSeconds + Int64(width) - 1) / Int64(width))
            let sums = Dictionary(
                commits.map { (($0.time.microseconds / 1_000_000 - window.start) / seconds, $0.rows) },
                uniquingKeysWith: &+)
            let points = sums.map { (time: Double(window.start + $0 * seconds), value: Double($1)) }
            // A commit is an instant, so its bar is one column wide.
            var instants = window
            instants.step = 0
            let series = Series(labels: [:], points: points.sorted { $0.time < $1.time })
            let chart = Chart(series, in: instants, width: width)
            try output.line("\nRows written per \(seconds) s\n" + chart.drawing(format: rounded))
        }
        try output.line("")
        try output.table(
            ["JOB", "STATUS", "STARTED", "DURATION", "MESSAGE"],
            jobs.map {
                [
                    $0.name, $0.state == .running ? $0.state.rawValue : $0.finalStatus.rawValue, ago($0.submissionTime),
                    "\(Double($0.duration) / 1000) s", $0.message ?? "",
                ]
            })
    }
}
