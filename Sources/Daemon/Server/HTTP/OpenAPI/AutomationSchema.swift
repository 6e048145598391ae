// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The objects of `AppSchema` for hooks and declarations.
enum AutomationSchema {
    typealias Field = AppSchema.Field

    private static let period: AppSchema.Shape = .number(1000...31_536_000_000)
    private static let mount: Field = Field(
        "mount", .text(pattern: "^/"), "Path at which the service mounts the volume.", isRequired: true)
    private static let times: [Field] = [
        Field("schedule", .text(), "Cron expression.", isRequired: true),
        Field("zone", .text(), "Time zone of the schedule. Default: UTC."),
    ]
    private static let process: [Field] = [
        Field("user", .text(most: 100), "Overrides the service's user."),
        Field("working_directory", .text(pattern: "^/"), "Overrides the service's working directory."),
        Field("environment", .map(.text(), most: 1000), "Additional environment variables."),
    ]

    static let hook: [Field] =
        process + [
            Field("command", .list(.text()), "Command to run in the container.", isRequired: true),
            Field("privileged", .flag, "Give the command all capabilities."),
        ]

    static let automation: [Field] = [
        Field("schedules", .list(.object(.schedule), most: ServiceAutomation.countMax), "Scheduled jobs."),
        Field("backups", .list(.object(.backup), most: ServiceAutomation.countMax), "Scheduled backups of volumes."),
        Field("standbys", .list(.object(.standby), most: ServiceAutomation.countMax), "Standby copies of volumes."),
        Field(
            "no_cluster_backup", .list(.text(pattern: "^/"), most: ServiceAutomation.countMax),
            "Mount paths of the volumes that cluster backups leave out."),
        Field("autoscale", .object(.autoscale), "Horizontal autoscaling."),
        Field("auto_update", .text(), "Cron expression, in UTC, for updates to the newest digest of the image's tag."),
    ]

    static let schedule: [Field] = times + process + job

    private static let job: [Field] = [
        Field("name", .text(most: Validation.jobNameMax), "Name of the schedule in its namespace.", isRequired: true),
        Field("command", .list(.text()), "Overrides the service's command."),
        Field("entrypoint", .list(.text()), "Overrides the service's entrypoint."),
        Field("overlap", .words(JobOverlap.allCases.map(\.rawValue)), "Action if the last run has not finished."),
        Field("window_milliseconds", period, "A missed run that is older than this is skipped."),
        Field("retries", .number(0...100), "Number of retries after a failure."),
        Field("retry_pause_milliseconds", .number(0...3_600_000), "Delay before the first retry."),
        Field("deadline_milliseconds", period, "A run fails if it takes longer."),
    ]

    static let backup: [Field] = [mount, Field("rule", .object(.backupRule), "Schedule and target.", isRequired: true)]

    static let backupRule: [Field] =
        times + [
            Field("directory", .text(), "Directory, s3://BUCKET/PREFIX or restic:REPOSITORY.", isRequired: true),
            Field("keep", .number(1...Int64(VolumeBackupRule.keepMax)), "Number of backups to keep. Default: 7."),
            Field("keep_only", .flag, "With a `keep` of 7, do not also keep 7 daily and 4 weekly backups."),
            Field("bucket", .object(.bucket), "Access to the bucket or repository."),
            Field("creates", .flag, "Create the restic repository if it does not exist."),
            Field("before", .text(most: 4096), "Shell command to run in the container before the backup."),
            Field("after", .text(most: 4096), "Shell command to run in the container after the backup."),
            Field(
                "freeze", .flag, "Freeze containers for a consistent copy. Default: true."),
            Field("test_schedule", .text(), "Cron expression for test restores. Default: none."),
        ]

    static let bucket: [Field] = [
        Field("credentials", .text(), "Secret with the access keys or the password.", isRequired: true),
        Field("endpoint", .text(), "URL of an S3-compatible service."),
        Field("region", .text(), "Region of the bucket."),
        Field("cluster", .flag, "Marks the target of the cluster's backups. Only the cluster sets it."),
    ]

    static let standby: [Field] = [
        mount,
        Field("every_seconds", .number(1...Int64.max), "Time between two copies.", isRequired: true),
        Field("failover", .words(["manual", "auto"]), "Whether a failover is automatic.", isRequired: true),
        Field("node", .text(), "Node that keeps the copy. Default: the cluster chooses."),
    ]

    static let autoscale: [Field] = [
        Field("min", .number(0...1000), "Minimum number of replicas.", isRequired: true),
        Field("max", .number(1...1000), "Maximum number of replicas.", isRequired: true),
        Field("cpu_percent", .number(1...1000), "Target CPU usage per replica."),
        Field("memory_percent", .number(1...1000), "Target memory usage per replica."),
        Field("requests_per_second", .number(1...1_000_000), "Target request rate per replica."),
        Field("command", .list(.text()), "Command that prints a custom metric."),
        Field("per_replica", .number(1...1_000_000_000), "Target value of that metric per replica."),
        Field("command_service", .text(most: 40), "Service in which the command runs."),
        Field("idle_milliseconds", .number(60_000...604_800_000), "Time without requests before scaling to zero."),
    ]
}
