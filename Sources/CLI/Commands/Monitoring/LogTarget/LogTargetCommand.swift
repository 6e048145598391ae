// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct LogTargetCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "log-target", abstract: "Forward logs to syslog, Loki or OpenTelemetry.",
        subcommands: [LogTargetAdd.self, LogTargetList.self, LogTargetTest.self, LogTargetDelete.self])
}
