// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import ContainerRuntime
internal import DaemonSupport
internal import DaemonVerbs
internal import Glibc
internal import Model
internal import ProjectDeploys
internal import Routes
internal import Standby
internal import Templates
internal import VolumeDelta
internal import Workers

/// The root command of `hivemindd`. Every verb has the same path as in `hivemind`, which passes its arguments on unchanged.
struct Hivemindd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hivemindd", abstract: "The Hivemind daemon and its offline tools.",
        discussion: """
            `hivemind` starts this program for the commands below. Use `hivemind` for
            all other commands.

            Example:
              sudo hivemindd daemon
            """,
        version: "hivemindd \(BuildInfo.version)",
        subcommands: [DaemonCommand.self, Admin.self, Cluster.self, Network.self, UninstallCommand.self])

    private struct Admin: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Restore backups, inspect the Raft log, stop containers.",
            subcommands: [AdminRestore.self, AdminLogCommand.self, AdminStopContainers.self, AdminAnswerNames.self])
    }

    private struct Cluster: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Recover a cluster or restore a snapshot.", subcommands: [Backup.self, ClusterRecover.self])
    }

    private struct Backup: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Restore a snapshot.", subcommands: [Snapshot.self])
    }

    private struct Snapshot: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Restore a snapshot.", subcommands: [ClusterSnapshotRestore.self])
    }

    private struct Network: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove Hivemind's rules from the host's firewalls.", subcommands: [NetworkRelease.self])
    }

    /// Runs one command line and returns its exit code.
    static func execute(_ arguments: [String]) async -> Int32 {
        let terminal = Terminal.current
        let tool: any DaemonTool
        do {
            var command = try parseAsRoot(arguments)
            guard let found = command as? any DaemonTool else {
                // The root, a noun or `help`: running it throws the request for its help.
                try command.run()
                return CLIExitStatus.ok.rawValue
            }
            tool = found
        } catch {
            guard exitCode(for: error).isSuccess else {
                return terminal.report(.usage(message(for: error), hint: "run `hivemindd --help`"))
            }
            terminal.print(fullMessage(for: error))
            return CLIExitStatus.ok.rawValue
        }
        do {
            return try await terminal.exitCode { try await Pager.around(tool) { try await tool.perform() } }
        } catch {
            return terminal.report(CLIError(.general, "\(error)", hint: Hints.generic))
        }
    }
}

/// The entry point of `hivemindd`.
package func runDaemonProgram() async -> Never {
    ProjectTranslator.serveIfChild()
    TemplateWorker.serveIfChild()
    FileChecks.serveIfChild()
    CallerInput().serveIfChild()
    Watchdog.serveIfChild()
    Worker.serveIfChild([ArchiveJob.self, SenderWorker.Job.self, SnapshotWorker.Job.self, ManifestJob.self])
    let status = await Hivemindd.execute(Array(CommandLine.arguments.dropFirst()))
    fflush(nil)
    _exit(status)
}
