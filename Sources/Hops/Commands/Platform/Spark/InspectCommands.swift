// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct SparkStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show the workers and the running applications.")
    @Flag(help: "Also list finished applications.") var all = false
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        var master = try SparkMaster(at: service.require(.spark))
        master.applications.removeAll { !all && !$0.isActive }
        master.drivers.removeAll { !all && !$0.isActive }
        let output = service.output
        if output.isJSON { return try output.json(master, source: "spark") }
        func size(_ mebibytes: Int64) -> String { byteSize(Double(mebibytes) * 1_048_576) }
        try output.details([("Master", master.url), ("Status", master.status)])
        try output.line("\nWorkers:")
        try output.list(master.workers, ["ID", "STATE", "CORES USED", "MEMORY USED"]) {
            [
                $0.id, $0.state, "\($0.coresUsed) of \($0.cores)",
                "\(size($0.memoryUsedMebibytes)) of \(size($0.memoryMebibytes))",
            ]
        }
        try output.line("\nApplications:")
        try output.list(master.applications, ["ID", "NAME", "USER", "STATE", "CORES", "STARTED", "DURATION"]) {
            [
                $0.id, $0.name, $0.user, $0.state, "\($0.cores)", $0.started?.description ?? "-",
                time($0.durationMilliseconds),
            ]
        }
        guard !master.drivers.isEmpty else { return }
        try output.line("\nDrivers:")
        try output.list(master.drivers, ["ID", "CLASS", "STATE", "WORKER"]) {
            [$0.id, $0.mainClass, $0.state, $0.worker]
        }
    }
}

struct SparkLogsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "[internal] Print the logs of an application's driver and executors.")
    @Argument(help: .init("ID of the application; see `hops spark status --all`.", valueName: "app-id")) var id: String
    @Option("Print only the last lines of each log.", valueName: "n") var tail: Int?
    @Flag(help: "Print only the driver's log.") var driver = false
    @Option("Print only this executor's log; repeatable.", valueName: "id") var executor: [String] = []
    @OptionGroup var secrets: SecretsOption
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        guard tail ?? 0 >= 0 else { throw HopsError(.invalid, "--tail must not be negative") }
        let platform = try service.platform()
        let (isShown, logs) = try (secrets.isShown(on: platform), SparkLogs(of: id, on: platform, tail: tail))
        func read(_ receive: SparkLogs.Receiver) throws {
            try logs.read(driver: driver || executor.isEmpty, executors: executor.isEmpty && !driver ? nil : executor) {
                try receive($0, $1, isShown ? $2 : Secrets.masked($2))
            }
        }
        let output = service.output
        guard output.isJSON else { return try read { try output.line("\($0.printable) | \(printableLog($2))") } }
        try output.stream(["process", "stream", "text"]) { row in
            try read { try row([.text($0), .text($1), .text($2)]) }
        }
    }
}

struct SparkHistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "[internal] List past applications, or show what made one slow.",
        discussion: "--url is the address of the history server. With --app, the default --timeout is 20s.")
    @Option("Show the stages of this application.", valueName: "id") var app: String?
    @Option(help: .init("Maximum number of applications, or of stages in the table.", valueName: "n")) var limit = 20
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        guard (1...100_000).contains(limit) else { throw HopsError(.invalid, "--limit must be between 1 and 100000") }
        guard app != "" else { throw HopsError(.invalid, "--app must not be empty") }
        var address = try service.require(.sparkHistory)
        // The server replays the whole event log for the first request about an application.
        if app != nil, service.limit.timeout == nil { address.timeout = .seconds(20) }
        let history = try SparkHistory(address)
        if let app { return try show(history.report(on: app)) }
        let found = try history.applications(limit: limit + 1)
        let head = ["ID", "NAME", "USER", "STATE", "STARTED", "DURATION"]
        try service.output.list(Array(found.prefix(limit)), source: ServiceKind.sparkHistory.rawValue, head) {
            [
                $0.id, $0.name, $0.user, state($0), $0.started?.description ?? "-",
                $0.durationMilliseconds.map(time) ?? "-",
            ]
        }
        if found.count > limit { Output.note("there are more applications; raise --limit") }
    }

    private func show(_ report: SparkHistory.Report) throws {
        let (output, application) = (service.output, report.application)
        if output.isJSON {
            return try output.json(report, source: ServiceKind.sparkHistory.rawValue)
        }
        try output.details([
            ("Application", application.id), ("Name", application.name), ("State", state(application)),
            ("Started", application.started?.description), ("Duration", application.durationMilliseconds.map(time)),
        ])
        try output.line("\nStages, slowest first:")
        let head = ["STAGE", "STATUS", "DURATION", "TASKS", "INPUT", "SHUFFLE READ", "SHUFFLE WRITE", "SPILL", "NAME"]
        try output.list(Array(report.stages.prefix(limit)), head) { stage in
            let id = "\(stage.id)" + (stage.attempt > 0 ? ".\(stage.attempt)" : "")
            let sizes = [stage.inputBytes, stage.shuffleReadBytes, stage.shuffleWriteBytes, stage.spilledBytes]
            return [id, stage.status, time(stage.durationMilliseconds), "\(stage.tasks)"]
                + sizes.map { byteSize(Double($0)) } + [stage.name]
        }
        if report.stages.count > limit { Output.note("there are \(report.stages.count) stages; raise --limit") }
        try output.line("\nFindings:" + (report.findings.isEmpty ? " none" : ""))
        for finding in report.findings { try output.remark("- " + finding.message) }
    }

    private func state(_ application: SparkHistory.Application) -> String {
        application.isCompleted ? "completed" : "incomplete"
    }
}

private func time(_ milliseconds: Int64) -> String { durationText(milliseconds: milliseconds) }

/// Stack traces are indented with tabs, which are harmless on a terminal.
func printableLog(_ line: String) -> String {
    line.splitBytes(at: "\t", omittingEmpty: false).map(\.printable).joined(separator: "\t")
}
