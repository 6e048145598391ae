// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import Model
internal import OfflineTools
internal import Parse

extension AdminStopContainers: DaemonTool {
    /// Without the flag the daemon's. Its other settings are not judged: one that is wrong may be why it does not run.
    static func directory(_ flag: String?, _ terminal: Terminal) throws -> String {
        if let flag { return terminal.absolutePath(flag) }
        return try DaemonSettings(file: nil, terminal).path(nil, "data-dir")
            ?? DaemonConfiguration.standardDataDirectory
    }

    func perform() async throws {
        let output = try options.result()
        let limit = try DurationParser.milliseconds(timeout, flag: "--timeout")
        let directory = try Self.directory(options.dataDir, output.terminal)
        let done: ContainerStop
        do {
            done = try await ContainerStop.run(dataDirectory: directory, within: .milliseconds(limit))
        } catch let error as DaemonError {
            throw CLIError(.conflict, error.message, hint: "stop the daemon first: systemctl stop hivemind")
        }
        try output.show(encoding: done, names: done.stopped + done.killed) { _ in
            let count = done.stopped.count + done.killed.count
            return "\(plural(count, "container")) stopped"
                + (done.killed.isEmpty ? "\n" : ", \(done.killed.count) with SIGKILL\n")
        }
        if !done.left.isEmpty {
            throw CLIError(
                .timeout, "still running after SIGKILL: \(done.left.joined(separator: ", "))",
                hint: "check for a process that is stuck in the kernel: `ps -eo pid,stat,wchan:30,cmd`")
        }
    }
}
