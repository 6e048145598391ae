// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import Glibc
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

public struct JobCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "job", abstract: "Show long operations and their progress.",
        subcommands: [JobList.self, JobStatus.self])

    public init() {}
}

struct JobList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List jobs, each with its newest run.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let jobs = try global.client().call(JobOperations.list, Empty())
        try global.output.list(jobs, ["NAME", "TYPE", "CREATOR", "STATUS", "SUBMITTED"]) {
            let status = $0.state == .running ? $0.state.rawValue : $0.finalStatus.rawValue
            let time = $0.submissionTime.microseconds
            return [$0.name, $0.type, $0.creator, status, "\(Timestamp(microseconds: time - time % 1_000_000))"]
        }
    }
}

struct JobStatus: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "status", abstract: "Show the newest run of a job.")
    @Argument(help: "Name of the job.") var name: String
    @Flag(help: "Wait until the run ends, and fail if it failed.") var wait = false
    @Option(help: .init("Seconds between checks.", valueName: "seconds")) var poll = 10.0
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard (0.01...3600).contains(poll) else {
            throw HopsError(.invalid, "--poll must be between 0.01 and 3600 seconds")
        }
        let (client, output) = (try global.client(), global.output)
        var run = try client.call(JobOperations.status, JobRequest(name: name))
        while wait, run.state == .running {
            try output.remark("\(run.state.rawValue) \(percent(run)) \(run.message ?? "")")
            usleep(UInt32(poll * 1_000_000))
            run = try client.call(JobOperations.status, JobRequest(name: name, id: run.id))
        }
        if output.isJSON {
            try output.json(run)
        } else {
            try output.details([
                ("Job", run.name), ("Run", "\(run.id)"), ("State", run.state.rawValue),
                ("Final status", run.finalStatus.rawValue),
                ("Submitted", "\(run.submissionTime)"), ("Duration", "\(Double(run.duration) / 1000)s"),
                ("Progress", percent(run)), ("Message", run.message),
            ])
        }
        if wait, run.finalStatus != .succeeded {
            throw HopsError(.failed, "job `\(name)` failed: \(run.message ?? run.state.rawValue)")
        }
    }

    private func percent(_ run: JobRun) -> String { "\(Int(exactly: (run.progress * 100).rounded()) ?? 0)%" }
}
