// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AlertCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "alert", abstract: "Manage alerts.",
        subcommands: [AlertList.self, AlertAck.self, AlertSilence.self, AlertRuleCommand.self])
}

package struct NotifyCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "notify", abstract: "Manage notification targets.",
        subcommands: [NotifyAdd.self, NotifyList.self, NotifyTest.self, NotifyDelete.self])
}
