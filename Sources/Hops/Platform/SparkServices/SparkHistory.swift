// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
public import HopsModel

/// A client of the history server's `/api/v1`.
public struct SparkHistory {
    /// The last attempt of an application.
    public struct Application: Encodable, Sendable {
        public var id: String
        public var attempt: String?
        public var name: String
        public var user: String
        public var isCompleted: Bool
        public var started: Timestamp?
        /// Nil until it has completed.
        public var durationMilliseconds: Int64?
    }

    /// One attempt of a stage. Times named `task...` are sums over its tasks.
    public struct Stage: Encodable, Sendable {
        public var id: Int64
        public var attempt: Int64
        public var name: String
        public var status: String
        public var failure: String?
        public var submitted: Timestamp?
        public var durationMilliseconds: Int64
        /// From its submission to the start of its first task.
        public var waitMilliseconds: Int64
        public var tasks: Int64
        public var failedTasks: Int64
        public var taskRunMilliseconds: Int64
        public var taskGCMilliseconds: Int64
        public var taskFetchWaitMilliseconds: Int64
        public var inputBytes: Int64
        public var shuffleReadBytes: Int64
        public var shuffleWriteBytes: Int64
        public var spilledBytes: Int64
        /// Read only for the slowest stages.
        public var medianTaskMilliseconds: Int64?
        public var longestTaskMilliseconds: Int64?
        public var medianTaskRows: Int64?
        public var largestTaskRows: Int64?
    }

    public struct Report: Encodable, Sendable {
        public var application: Application
        /// The slowest is first. Skipped stages are left out.
        public var stages: [Stage]
        public var findings: [Finding]
    }

    private static let examinedStages = 5
    private let http: ServiceHTTP

    public init(_ address: ServiceAddress) throws {
        var http = try ServiceHTTP(address)
        // Each stage comes with its stack trace.
        http.bodyBytesMax = 128 << 20
        self.http = http
    }

    /// The most recent applications.
    public func applications(limit: Int) throws -> [Application] {
        let items = try http.list("/api/v1/applications", query: [("limit", "\(limit)")])
        return try items.prefix(limit).map(application)
    }

    public func report(on id: String) throws -> Report {
        var path = "/api/v1/applications/" + ServiceHTTP.segment(id)
        let response = try http.send("GET", path)
        if response.status == 404 {
            // This fails if the server is not a history server.
            let known = try applications(limit: 100).map(\.id)
            throw HopsError(
                .notFound, "the Spark history server has no application `\(id)`",
                hint: HopsError.hint(for: id, among: known) ?? "an application appears once its event log has arrived")
        }
        let application = try application(http.json(of: response))
        path += (application.attempt.map { "/" + ServiceHTTP.segment($0) } ?? "") + "/stages"
        let items = try http.list(path)
        var stages = items.map(Self.stage).filter { $0.status != "SKIPPED" }
            .sorted { ($1.durationMilliseconds, $0.id) < ($0.durationMilliseconds, $1.id) }
        for (index, stage) in stages.prefix(Self.examinedStages).enumerated() where stage.tasks > 1 {
            let summary = try http.send(
                "GET", "\(path)/\(stage.id)/\(stage.attempt)/taskSummary", query: [("quantiles", "0.5,1.0")])
            // A stage without a successful task has no summary.
            guard summary.status != 404 else { continue }
            let quantiles = try http.json(of: summary)
            let rows = [quantiles["inputMetrics"]?["recordsRead"], quantiles["shuffleReadMetrics"]?["readRecords"]]
            stages[index].medianTaskMilliseconds = quantiles["executorRunTime"]?.list?.first?.asCount
            stages[index].longestTaskMilliseconds = quantiles["executorRunTime"]?.list?.last?.asCount
            stages[index].medianTaskRows = rows.compactMap { $0?.list?.first?.asCount }.max()
            stages[index].largestTaskRows = rows.compactMap { $0?.list?.last?.asCount }.max()
        }
        let findings = Finding.all(in: application, stages: stages, examining: Self.examinedStages)
        return Report(application: application, stages: stages, findings: findings)
    }

    private func application(_ item: Value) throws -> Application {
        guard item["id"] != nil, let last = item["attempts"]?.list?.first else { throw http.unexpected() }
        let isCompleted = last["completed"] == .bool(true)
        return Application(
            id: item.text("id"), attempt: last.text("attemptId").nonEmpty,
            name: item.text("name"), user: last.text("sparkUser"), isCompleted: isCompleted,
            started: last.time("startTime"), durationMilliseconds: isCompleted ? last.count("duration") : nil)
    }

    private static func stage(_ item: Value) -> Stage {
        let submitted = item.time("submissionTime")
        func milliseconds(until name: String) -> Int64 {
            guard let submitted, let end = item.time(name) else { return 0 }
            return max(0, (end.microseconds - submitted.microseconds) / 1000)
        }
        let failure = item.text("failureReason").split(whereSeparator: \.isNewline).first
        return Stage(
            id: item.count("stageId"), attempt: item.count("attemptId"), name: item.text("name"),
            status: item.text("status"), failure: failure.map { String($0.prefix(500)) }, submitted: submitted,
            durationMilliseconds: milliseconds(until: "completionTime"),
            waitMilliseconds: milliseconds(until: "firstTaskLaunchedTime"), tasks: item.count("numTasks"),
            failedTasks: item.count("numFailedTasks"), taskRunMilliseconds: item.count("executorRunTime"),
            taskGCMilliseconds: item.count("jvmGcTime"), taskFetchWaitMilliseconds: item.count("shuffleFetchWaitTime"),
            inputBytes: item.count("inputBytes"), shuffleReadBytes: item.count("shuffleReadBytes"),
            shuffleWriteBytes: item.count("shuffleWriteBytes"), spilledBytes: item.count("diskBytesSpilled"))
    }
}
