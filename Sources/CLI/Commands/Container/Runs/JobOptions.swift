// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// What a job has beside what runs.
struct JobOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Number of times to retry a failed job, 0 to 100.", valueName: "n"))
    var retries: Int = 0
    @Option(
        help: ArgumentHelp(
            "Delay before the first retry (default: 10s); it doubles with each retry, up to an hour.",
            valueName: "duration"))
    var retryPause: String?
    @Option(help: ArgumentHelp("Fail the job if it runs longer than this.", valueName: "duration"))
    var deadline: String?
    @Option(help: ArgumentHelp("Number of copies to run at the same time (default: all --replicas).", valueName: "n"))
    var parallel: Int?
    @Option(help: ArgumentHelp("Queue priority, -100 to 100; higher starts first.", valueName: "n"))
    var priority: Int = 0
    @Flag(help: "If no GPU or other device is free, stop replicas of a served model and use theirs until the job ends.")
    var borrow = false
    @Option(
        help: ArgumentHelp(
            "File in the container whose last line reports the job's progress, as a percentage and a description, "
                + "such as `42 loading`.", valueName: "path")
    )
    var progressFile: String?
    @OptionGroup var parameters: ParameterOption

    func spec(_ service: ServiceSpec, after: [String] = []) throws -> JobSpec {
        var spec = JobSpec(
            service: service, parallel: parallel, retries: retries, priority: priority,
            after: after.isEmpty ? nil : after, borrow: borrow ? true : nil, progressFile: progressFile)
        if let retryPause {
            spec.retryPauseMilliseconds = try DurationParser.milliseconds(retryPause, flag: "--retry-pause")
        }
        spec.deadlineMilliseconds = try deadline.map { try DurationParser.milliseconds($0, flag: "--deadline") }
        try parameters.add(to: &spec.service, Terminal.current)
        return spec
    }
}

/// The service of a job: an app's, but for what only an app can have.
enum JobService {
    static func spec(
        _ flags: ServiceFlags, name: String, command: [String], terminal: Terminal
    ) throws -> ServiceSpec {
        if let restart = flags.restart, restart != .no {
            throw CLIError.usage(
                "cannot use --restart \(restart.rawValue) with a job, which runs to completion",
                hint: "to retry a failed job, use --retries 3")
        }
        return try flags.spec(name: name, command: command, terminal: terminal)
    }
}
