// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct CronCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "cron", abstract: "Run jobs on a schedule.",
        subcommands: [
            CronCreate.self, CronList.self, CronInfo.self, CronPause.self, CronResume.self, CronTrigger.self,
            CronHistory.self, CronDelete.self,
        ])
}
