// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "log", abstract: "Inspect or verify the Raft log (read-only).",
        subcommands: [AdminLogInspect.self, AdminLogVerify.self])
}
