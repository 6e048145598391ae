// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon
internal import Model

struct AdminStopContainers: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop-containers", abstract: "End the containers that a stopped daemon left running.",
        discussion: """
            Each gets its stop signal and the time its service grants, all at once, then
            SIGKILL. Nothing is deleted: the next daemon starts the apps again. The service
            for systemd does this when the machine goes down.

            Examples:
              sudo hivemind admin stop-containers
              sudo hivemind admin stop-containers --limit 5s
            """)

    @Option(help: ArgumentHelp("The longest time any container gets (default 30s).", valueName: "time"))
    var limit = "30s"
    @OptionGroup(title: "Common") var options: OfflineOptions

    /// Without the flag the daemon's. Its other settings are not judged: one that is wrong may be why it does not run.
    static func directory(_ flag: String?, _ terminal: Terminal) throws -> String {
        if let flag { return terminal.absolutePath(flag) }
        return try DaemonSettings(file: nil, terminal).path(nil, "data-dir")
            ?? DaemonConfiguration.standardDataDirectory
    }

    func run() async throws {
        let output = try options.result()
        let limit = try DurationParser.milliseconds(limit, flag: "--limit")
        let directory = try Self.directory(options.dataDir, output.terminal)
        let done: ContainerStop
        do {
            done = try await ContainerStop.run(dataDirectory: directory, within: .milliseconds(limit))
        } catch let error as DaemonError {
            throw CLIError(.conflict, error.message, hint: "stop the daemon first: systemctl stop hivemind")
        }
        try output.show(json: Array(try JSON.encode(done)), names: done.stopped + done.killed) { _ in
            let count = done.stopped.count + done.killed.count
            return "\(count) containers ended" + (done.killed.isEmpty ? "\n" : ", \(done.killed.count) by force\n")
        }
        if !done.left.isEmpty {
            throw CLIError(
                .timeout, "still running after SIGKILL: \(done.left.joined(separator: ", "))",
                hint: "a process of theirs hangs in the kernel: see `ps -eo pid,stat,wchan:30,cmd`")
        }
    }
}
