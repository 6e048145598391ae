// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// What a job has beside what runs.
struct JobOptions: ParsableArguments {
    @Option(
        "Copy the image, environment variables, secrets, volumes and networks of this app. Other flags change "
            + "the copy, as in `app update`.", valueName: "app[/service]", completion: .custom(completeAppNames))
    var from: String?
    @Option("Number of times to retry a failed job, 0 to 100.", valueName: "n")
    var retries: Int = 0
    @Option(
        "Delay before the first retry (default: 10s); it doubles with each retry, up to an hour.", valueName: "duration"
    )
    var retryPause: String?
    @Option("Fail the job if it runs longer than this.", valueName: "duration") var deadline: String?
    @Option("Number of copies to run at the same time (default: all --replicas).", valueName: "n") var parallel: Int?
    @Option("Queue priority, -100 to 100; higher starts first.", valueName: "n")
    var priority: Int = 0
    @Flag(help: "If no GPU or other device is free, stop replicas of a served model and use theirs until the job ends.")
    var borrow = false
    @Option(
        "File in the container whose last line reports the job's progress, as a percentage and a description, "
            + "such as `42 loading`.", valueName: "path")
    var progressFile: String?
    @OptionGroup var parameters: ParameterOption

    /// The service that the flags describe, alone or as a change to the service of `--from`.
    func service(_ flags: ServiceFlags, name: String, command: [String], _ client: Client) async throws -> ServiceSpec {
        let terminal: Terminal = Terminal.current
        if let restart = flags.restart, restart != .no {
            throw CLIError.usage(
                "cannot use --restart \(restart.rawValue) with a job, which runs to completion",
                hint: "to retry a failed job, use --retries 3")
        }
        guard let from else { return try flags.spec(name: name, command: command, terminal: terminal) }
        let names: [String] = from.parts(between: "/").map { String($0) }
        guard names.count <= 2, !names.contains("") else {
            throw CLIError.usage("invalid --from `\(from)`", hint: "use APP or APP/SERVICE")
        }
        let change: ServiceChange = try ServiceChange(flags, command: command, terminal: terminal)
        let copy: Answer<JobSpec> = try await client.call(
            JobAPI.specOfApp, names[0], query: [("service", names.dropFirst().first)])
        var service: ServiceSpec = change.applied(to: copy.value.service)
        service.name = name
        return service
    }

    func spec(_ service: ServiceSpec, after: [String] = []) throws -> JobSpec {
        var spec = JobSpec(
            service: service, parallel: parallel, retries: retries, priority: priority,
            after: after.nilIfEmpty, borrow: borrow ? true : nil, progressFile: progressFile)
        if let retryPause {
            spec.retryPauseMilliseconds = try DurationParser.milliseconds(retryPause, flag: "--retry-pause")
        }
        spec.deadlineMilliseconds = try deadline.map { try DurationParser.milliseconds($0, flag: "--deadline") }
        try parameters.add(to: &spec.service, Terminal.current)
        return spec
    }
}
