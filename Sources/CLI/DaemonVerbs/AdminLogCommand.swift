// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "log", abstract: "Look at the log of a data directory; nothing is changed.",
        subcommands: [AdminLogInspect.self, AdminLogVerify.self])
}
