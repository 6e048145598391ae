// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import Glibc
internal import OfflineTools

extension NetworkRelease: DaemonTool {
    func perform() async throws {
        guard geteuid() == 0 else {
            throw CLIError(.permission, "only root can change firewalls", hint: "run the command with sudo")
        }
        let done = try await FirewallRelease.run(dataDirectory: DaemonConfiguration.standardDataDirectory)
        for line in done { Terminal.current.print(line) }
    }
}
