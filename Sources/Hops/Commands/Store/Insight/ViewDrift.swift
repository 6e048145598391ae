// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

struct ViewDrift: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drift", abstract: "Compare the rows of a feature view with a training dataset.",
        discussion: """
            The exit code is 8 if a feature has drifted. By default, the rows are those with a later event time than \
            the dataset has.

            Example:
              hops fv drift fraud --td-version 1 --since 1d
            """)
    @Argument(help: "Name.") var name: String
    @Option("Version (default: the oldest).", valueName: "n") var version: Int?
    @Option("Training dataset (default: the newest).", valueName: "n") var tdVersion: Int?
    @Option("Only these features (default: all but keys and times).", valueName: "a,b")
    var features: [String] = []
    @Option(help: .init("Population stability index above which a feature has drifted.", valueName: "index"))
    var threshold = 0.2
    @Option("Compare the rows of this last period, such as 1d.", valueName: "duration") var since: String?
    @Option("Compare the rows from this event time on (UTC).", valueName: "time") var startTime: String?
    @Option("Compare the rows before this event time (UTC).", valueName: "time") var endTime: String?
    @Option("Compare the rows for the keys, times and request values in this file.", valueName: "file")
    var entities: String?
    @Option("Column of --entities with the time of each row.", valueName: "name") var timeColumn: String?
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard since == nil || startTime == nil else {
            throw HopsError(.invalid, "give either --since or --start-time, not both")
        }
        var request = DriftRequest(Reference(name, version: version), tdVersion: tdVersion)
        (request.features, request.threshold) = (features.nonEmpty, threshold)
        request.startTime = try startTime.map { try Value.text($0).decode() }
        request.endTime = try endTime.map { try Value.text($0).decode() }
        if let since {
            let seconds = min(try parseSeconds(since), 31_536_000_000)
            request.startTime = Timestamp(microseconds: Timestamp.now.microseconds - seconds * 1_000_000)
        }
        let (client, output) = (try global.client(), global.output)
        request.entities = try entities.map { try client.upload($0 == "-" ? nil : $0) }
        (request.inputOptions, request.timeColumn) = (input.options, timeColumn)
        let report = try client.call(InsightOperations.drift, request)
        report.warnings.forEach(Output.warn)
        if !output.isJSON {
            func change(_ old: Double?, _ new: Double?) -> String {
                [old, new].map { $0?.rounded(toDigits: 4) ?? "-" }.joined(separator: " -> ")
            }
            try output.table(
                ["FEATURE", "PSI", "DRIFT", "MEAN", "NULL SHARE"],
                report.features.map {
                    [
                        $0.name, $0.psi.rounded(toDigits: 3), $0.drifted ? "yes" : "no",
                        change($0.trainingMean, $0.currentMean), change($0.trainingNullShare, $0.currentNullShare),
                    ]
                })
        }
        try output.done(
            report,
            "\(report.features.count(where: \.drifted)) of \(counted(report.features.count, "feature")) drifted: "
                + "\(counted(report.currentRows, "row"))\(report.startTime.map { " since \($0)" } ?? "") against "
                + "\(report.trainingRows) of training dataset \(report.tdVersion)")
        if report.drifted { throw ExitCode(8) }
    }
}
