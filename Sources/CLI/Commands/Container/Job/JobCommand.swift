// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct JobCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "job", abstract: "Run and manage one-off jobs.",
        subcommands: [
            JobRun.self, JobList.self, JobInfo.self, JobLogs.self, JobResult.self, JobWait.self, JobCancel.self,
            JobRetry.self,
            JobDelete.self,
        ])
}
