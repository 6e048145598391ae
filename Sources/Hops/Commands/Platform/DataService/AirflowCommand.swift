// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import Glibc
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct AirflowCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "airflow", abstract: "[internal] List, trigger and watch Airflow DAGs.",
        subcommands: [AirflowDAGs.self, AirflowTrigger.self, AirflowStatus.self])

    public init() {}
}

struct AirflowDAGs: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "dags", abstract: "[internal] List DAGs.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let dags = try Airflow(service.require(.airflow)).dags()
        try service.output.list(dags, ["DAG", "PAUSED", "SCHEDULE", "NEXT RUN", "OWNERS", "TAGS"]) {
            [
                $0.id, $0.paused ? "yes" : "no", cell($0.schedule), cell($0.nextRun?.inSeconds),
                $0.owners.joined(separator: ","), $0.tags.joined(separator: ","),
            ]
        }
    }
}

struct AirflowTrigger: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trigger", abstract: "[internal] Start a run of a DAG.")
    @Argument(help: "ID of the DAG.") var dag: String
    @Option("Configuration of the run, as a JSON object.", valueName: "json") var conf: String?
    @Option("ID for the run (default: Airflow chooses one).", valueName: "id") var runId: String?
    @Flag(help: "Unpause the DAG if it is paused. Its schedule then starts, too.") var unpause = false
    @OptionGroup var options: RunOptions
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        guard let conf = try? Value(json: conf ?? "{}"), conf.members != nil else {
            throw HopsError(.invalid, "--conf must be a JSON object", hint: #"write it as '{"day": "2024-01-31"}'"#)
        }
        guard runId != "" else { throw HopsError(.invalid, "--run-id must not be empty") }
        _ = try options.waitSeconds()
        let (airflow, output) = (try Airflow(service.require(.airflow)), service.output)
        let isPaused = try airflow.dag(dag).paused
        if isPaused, !unpause, options.wait { throw pausedError(dag, hint: "add --unpause, or leave out --wait") }
        // The run comes first, so that a rejected one leaves the DAG paused.
        var run = try airflow.trigger(dag, runID: runId, conf: conf)
        try output.remark("Triggered run \(run.id) of DAG \(dag): \(run.state)")
        if isPaused, unpause {
            do { try airflow.unpause(dag) } catch var error as HopsError {
                error.message = "run `\(run.id)` is queued, but the DAG is still paused: \(error.message)"
                throw error
            }
        } else if isPaused {
            Output.warn("DAG `\(dag)` is paused, so the run stays queued; --unpause would unpause it")
        }
        if options.wait { run = try options.waitForEnd(of: run, dag: dag, on: airflow, output: output) }
        if output.isJSON { try output.json(options.shown(run)) }
        if options.wait { try requireSuccess(of: run, dag: dag, tasks: airflow.tasks(of: dag, run: run.id)) }
    }
}

struct AirflowStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show the newest runs of a DAG, and the tasks of the newest.")
    @Argument(help: "ID of the DAG.") var dag: String
    @Option("Show only this run.", valueName: "id") var runId: String?
    @Option(help: .init("Number of runs.", valueName: "n")) var limit = 10
    @OptionGroup var options: RunOptions
    @OptionGroup var service: DataServiceOptions

    private struct Report: Encodable {
        var dag: String
        var paused: Bool
        /// That of the first run.
        var state: String?
        var runs: [DAGRun]
        var tasks: [DAGTask]
    }

    func run() throws {
        guard limit > 0 else { throw HopsError(.invalid, "--limit must be 1 or more") }
        _ = try options.waitSeconds()
        let (airflow, output) = (try Airflow(service.require(.airflow)), service.output)
        let isPaused = try airflow.dag(dag).paused
        var runs = try runId.map { [try airflow.run($0, of: dag)] } ?? airflow.runs(of: dag, limit: limit)
        if options.wait {
            guard let first = runs.first else { throw HopsError(.notFound, "DAG `\(dag)` has no run to wait for") }
            if isPaused, !first.isOver { throw pausedError(dag, hint: "unpause it in Airflow, or leave out --wait") }
            runs[0] = try options.waitForEnd(of: first, dag: dag, on: airflow, output: output)
        }
        let tasks = try runs.first.map { try airflow.tasks(of: dag, run: $0.id) } ?? []
        let report = Report(
            dag: dag, paused: isPaused, state: runs.first?.state, runs: runs.map(options.shown), tasks: tasks)
        if output.isJSON { try output.json(report) } else { try show(report) }
        if options.wait { try requireSuccess(of: runs[0], dag: dag, tasks: tasks) }
    }

    private func show(_ report: Report) throws {
        let output = service.output
        try output.details([("DAG", dag), ("Paused", report.paused ? "yes" : "no"), ("State", report.state)])
        try output.line("")
        try output.list(report.runs, ["RUN", "STATE", "TYPE", "STARTED", "ENDED"]) {
            [$0.id, $0.state, cell($0.type), cell($0.started?.inSeconds), cell($0.ended?.inSeconds)]
        }
        guard !report.tasks.isEmpty else { return }
        try output.line("")
        try output.list(report.tasks, ["TASK", "STATE", "TRIES", "STARTED", "ENDED"]) {
            [$0.name, $0.state, cell($0.tries), cell($0.started?.inSeconds), cell($0.ended?.inSeconds)]
        }
    }
}

struct RunOptions: ParsableArguments {
    @Flag(help: "Wait until the run ends, and fail if it failed.") var wait = false
    @Option(help: .init("How long --wait waits.", valueName: "duration")) var waitTimeout = "1h"
    @Option(help: .init("Seconds between checks.", valueName: "seconds")) var poll = 2.0
    @Flag(help: "Do not mask credentials in the configuration of a run.") var showSecrets = false

    func waitSeconds() throws -> Int64 {
        guard (0.01...3600).contains(poll) else {
            throw HopsError(.invalid, "--poll must be between 0.01 and 3600 seconds")
        }
        return try parseSeconds(waitTimeout)
    }

    func shown(_ run: DAGRun) -> DAGRun {
        var run = run
        if !showSecrets { run.conf = run.conf.map { Secrets.masked($0) } }
        return run
    }

    func waitForEnd(of first: DAGRun, dag: String, on airflow: Airflow, output: Output) throws -> DAGRun {
        let deadline = ContinuousClock.now + .seconds(try waitSeconds())
        var (run, failures) = (first, 0)
        while !run.isOver {
            let left = (deadline - .now) / .seconds(1)
            guard left > 0 else {
                throw HopsError(
                    .timedOut, "run `\(run.id)` of DAG `\(dag)` is still \(run.state) after \(waitTimeout)",
                    hint: "it was not stopped; `hops airflow status --wait` waits again")
            }
            usleep(UInt32(min(poll, left) * 1_000_000))
            do {
                let next = try airflow.run(run.id, of: dag)
                if next.state != run.state { try output.remark("Run \(run.id): \(next.state)") }
                (run, failures) = (next, 0)
            } catch let error as HopsError where error.isTransient && failures < 3 {
                // A run outlives a restart of the API server.
                failures += 1
            }
        }
        return run
    }
}

private func pausedError(_ dag: String, hint: String) -> HopsError {
    HopsError(.conflict, "DAG `\(dag)` is paused, so --wait would not end", hint: hint)
}

private func requireSuccess(of run: DAGRun, dag: String, tasks: @autoclosure () throws -> [DAGTask]) throws {
    guard run.state != "success" else { return }
    let failed = try tasks().filter { $0.state == "failed" }.prefix(5).map(\.name).joined(separator: ", ")
    throw HopsError(
        .failed, "run `\(run.id)` of DAG `\(dag)` failed" + (failed.isEmpty ? "" : " in \(failed)"),
        hint: "read the logs of its tasks in Airflow")
}
