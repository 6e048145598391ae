// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct JobCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "job", abstract: "Run work that ends.",
        subcommands: [
            JobRun.self, JobList.self, JobInfo.self, JobLogs.self, JobResult.self, JobWait.self, JobCancel.self,
            JobRetry.self,
            JobDelete.self,
        ])
}
