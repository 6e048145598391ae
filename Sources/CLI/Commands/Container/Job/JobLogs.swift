// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct JobLogs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "logs", abstract: "Show the logs of a running or finished job.",
        discussion: """
            A name instead of an ID selects the newest job with that name. For more
            options, use `hivemind logs ID`.
            """,
        examples: "job logs migrate --tail 100")

    @OptionGroup var job: NameArgument
    @Option("Number of lines to show from the end of each copy's log, or `all`.", valueName: "lines", short: "n")
    var tail: TailCount?
    @Flag("Follow the log output until the job finishes.", short: "f")
    var follow = false
    @Flag("Show timestamps.", short: "t")
    var timestamps = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try job.required("job")
        let (client, output) = try global.connect(scope)
        let view = try await client.call(JobAPI.get, name)
        let tailQuery: String? = try tail?.query()
        let logs = JobWatch.Logs(tail: tail?.lines, isTimed: timestamps)
        let watch = JobWatch(client: client, output: output, logs: logs)
        if let model = InstallationJob.model(of: view.value.id) {
            if follow, !view.value.state.isEnded {
                // A program gets one document: how it ended.
                if !output.format.isForPrograms { try await Self.showInstallation(of: model, client, output) }
                let ended: Answer<JobView> = try await watch.follow(view.value.id, within: nil, from: view)
                if ended.value.state == .cancelled {
                    return output.terminal.note("job `\(view.value.id)` was cancelled")
                }
            }
            return try await Self.showInstallation(of: model, client, output)
        }
        if follow {
            _ = try await watch.follow(view.value.id, within: nil)
            return
        }
        guard view.value.startedAt != nil else {
            return output.note(
                "job `\(view.value.id)` has not started: \(view.value.reason?.message ?? "it is queued")")
        }
        var writer = TaskLogPrinter(output: output, isTimed: timestamps)
        // From the first line on, whichever copy wrote it.
        writer.isPrefixed = view.value.copies.total > 1
        try await writer.show(client, app: view.value.id, range: [("tail", tailQuery)])
    }

    /// It has no container that writes: a line for each volume says how far that is.
    private static func showInstallation(of model: String, _ client: Client, _ output: Output) async throws {
        let view = try await client.call(WeightsAPI.get, model)
        try output.show(json: view.body, names: [model]) { _ in
            var text = ""
            for volume in view.value.volumes {
                var line = "\(volume.volume) on \(volume.node): \(volume.phase.rawValue)"
                if let progress = ModelText.progress(volume, of: view.value.sizeBytes) { line += " \(progress)" }
                if let reason = volume.reason { line += ": \(reason.message)" }
                text += "\(line.printable)\n"
            }
            return text
        }
    }
}
