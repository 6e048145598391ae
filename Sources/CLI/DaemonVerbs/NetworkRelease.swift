// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon
internal import Glibc

struct NetworkRelease: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Take back what this machine's firewall lets through for containers.",
        discussion: """
            For a machine that Hivemind leaves: removes its rules from Docker's chain, ufw
            and firewalld. As root, with the daemon stopped, which would add them again.

            Example:
              hivemind network release
            """)

    func run() async throws {
        guard geteuid() == 0 else { throw CLIError(.permission, "only root can change firewalls", hint: "use sudo") }
        let done = try await FirewallRelease.run(dataDirectory: DaemonConfiguration.standardDataDirectory)
        for line in done { Terminal.current.print(line) }
    }
}
