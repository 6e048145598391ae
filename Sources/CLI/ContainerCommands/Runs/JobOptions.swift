// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// What a job has beside what runs.
struct JobOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Try again so often when it fails, 0 to 100 (default 0).", valueName: "n"))
    var retries: Int = 0
    @Option(
        help: ArgumentHelp(
            "Before it is tried again (default 10s), doubled each time up to an hour.", valueName: "duration"))
    var retryPause: String?
    @Option(help: ArgumentHelp("It has failed when it runs for longer.", valueName: "duration"))
    var deadline: String?
    @Option(help: ArgumentHelp("Copies at the same time (default all of --replicas).", valueName: "n"))
    var parallel: Int?
    @Option(help: ArgumentHelp("Higher ones start first, -100 to 100 (default 0).", valueName: "n"))
    var priority: Int = 0
    @Flag(help: "Borrow devices of models when none is free, until it has ended.")
    var borrow = false
    @Option(
        help: ArgumentHelp("A file in the container whose last line says how far it is: `42 words`.", valueName: "path")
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
                "--restart \(restart.rawValue) does not go with a job, which ends",
                hint: "try it again when it fails: --retries 3")
        }
        return try flags.spec(name: name, command: command, terminal: terminal)
    }
}
