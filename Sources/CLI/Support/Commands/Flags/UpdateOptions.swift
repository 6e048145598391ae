// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
internal import Console
package import Model
internal import Parse

/// The flags that say how a release comes in; named as those of `docker service update`.
package struct UpdateOptions: ParsableArguments {
    @Option(
        "Deploy to only this many replicas, as a canary, until you run `hivemind rollout promote` or `abort`.",
        valueName: "10%|n")
    package var canary: String?

    @Option("Number of replicas to replace at a time, 0 for all (default: 1).", valueName: "n")
    var updateParallelism: Int?

    @Option("Delay between updating one batch of replicas and the next (default: 0s).", valueName: "duration")
    var updateDelay: String?

    @Option(
        "Update order: start-first or stop-first (default: start-first, but stop-first for a service that writes "
            + "to a volume or uses a host port or device).", valueName: "order")
    var updateOrder: UpdateRules.Order?

    @Option("Action when a new task fails: rollback, pause or continue (default: rollback).", valueName: "action")
    var updateFailureAction: UpdateRules.FailureAction?

    @Option(
        "Time that a new task must run without failing before the rollout continues (default: 1500ms).",
        valueName: "duration")
    var updateMonitor: String?

    @Option("Fraction of replicas that may fail before the rollout counts as failed (default: 0).", valueName: "0.1")
    var updateMaxFailureRatio: Double?

    @Option(
        "Rollout strategy: rolling (default), or blue-green, which starts all new tasks next to the old ones and "
            + "then switches all traffic in one step.", valueName: "mode")
    var updateMode: UpdateRules.Mode?

    @Option(
        "Time to keep the old tasks running after a blue-green switch, for instant rollback (default: 5m).",
        valueName: "duration")
    var keepOld: String?

    @Option(
        "Run a command, such as a migration, once in a container of the new image before the release starts; if "
            + "it fails, the release fails.", valueName: "command")
    package var beforeRelease: String?

    @Option("Timeout of the --before-release command (default: 10m).", valueName: "duration")
    var beforeReleaseTimeout: String?

    package init() {}

    /// Nil without any of them.
    package func rules() throws(CLIError) -> UpdateRules? {
        var rules = UpdateRules(
            parallelism: updateParallelism, order: updateOrder, failureAction: updateFailureAction, mode: updateMode)
        if let keepOld { rules.keepOldMilliseconds = try DurationParser.milliseconds(keepOld, flag: "--keep-old") }
        if let updateDelay {
            rules.delayMilliseconds = try DurationParser.milliseconds(updateDelay, flag: "--update-delay")
        }
        if let updateMonitor {
            rules.monitorMilliseconds = try DurationParser.milliseconds(updateMonitor, flag: "--update-monitor")
        }
        if let share = updateMaxFailureRatio {
            guard (0...1).contains(share) else {
                throw .usage(
                    "--update-max-failure-ratio `\(share)` is not between 0 and 1",
                    hint: "use 0.1 for a tenth of the replicas, for example"
                )
            }
            rules.maxFailurePermille = Int((share * 1000).rounded())
        }
        return rules.isEmpty ? nil : rules
    }

    /// Nil without one.
    package func command() throws(CLIError) -> ReleaseCommand? {
        guard let beforeRelease else {
            guard beforeReleaseTimeout == nil else {
                throw .usage(
                    "--before-release-timeout requires --before-release",
                    hint: "add --before-release with the command to run")
            }
            return nil
        }
        var command = ReleaseCommand(command: try CommandParser.words(beforeRelease, "--before-release"))
        if let text = beforeReleaseTimeout {
            command.timeoutMilliseconds = try DurationParser.milliseconds(text, flag: "--before-release-timeout")
        }
        return command
    }

    /// A plan is of a release for all replicas.
    package func refuseShare() throws(CLIError) {
        guard canary != nil else { return }
        throw .usage(
            "--canary cannot be used with a plan: a plan covers all replicas",
            hint: "remove --canary, or remove --dry-run and --plan")
    }

    /// In the spelling of the API; nil for all replicas.
    package func share() throws(CLIError) -> String? {
        guard let canary else { return nil }
        do throws(Problem) { return try CanaryShare(canary).description } catch {
            throw .usage("--canary: \(error.detail)", hint: error.hint)
        }
    }
}
