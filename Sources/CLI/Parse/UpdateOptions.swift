// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
internal import Compose
package import Model

/// The flags that say how a release comes in; named as those of `docker service update`.
package struct UpdateOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Bring the release to so many replicas and rest there, until `hivemind app promote` or `abort`.",
            valueName: "10%|n"))
    package var canary: String?

    @Option(help: ArgumentHelp("Replicas to replace at a time, 0 for all (default 1).", valueName: "n"))
    var updateParallelism: Int?

    @Option(help: ArgumentHelp("From when some run well to the next ones (default 0s).", valueName: "duration"))
    var updateDelay: String?

    @Option(
        help: ArgumentHelp(
            "start-first or stop-first (default start-first, but for who writes a volume, or has a port or device of its node).",
            valueName: "order"))
    var updateOrder: UpdateRules.Order?

    @Option(
        help: ArgumentHelp(
            "When a new task fails: rollback, pause or continue (default rollback).", valueName: "action"))
    var updateFailureAction: UpdateRules.FailureAction?

    @Option(
        help: ArgumentHelp(
            "So long a new task must have run well before others follow (default 1500ms).", valueName: "duration"))
    var updateMonitor: String?

    @Option(
        help: ArgumentHelp("Share of the replicas that may fail before that counts (default 0).", valueName: "0.1"))
    var updateMaxFailureRatio: Double?

    @Option(
        help: ArgumentHelp(
            "rolling, or blue-green: all new tasks start beside the old ones, then get all traffic at once (default rolling).",
            valueName: "mode"))
    var updateMode: UpdateRules.Mode?

    @Option(
        help: ArgumentHelp(
            "After blue-green, how long the old tasks run on, to go back to at once (default 5m).",
            valueName: "duration"))
    var keepOld: String?

    @Option(
        help: ArgumentHelp(
            "Run this once in a container of the new image before any of its tasks starts; the release fails with it.",
            valueName: "command"))
    package var beforeRelease: String?

    @Option(help: ArgumentHelp("Then that command has failed (default 10m).", valueName: "duration"))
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
                    hint: "0.1 is a tenth of the replicas"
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
                throw .usage("--before-release-timeout is of no command", hint: "name it with --before-release")
            }
            return nil
        }
        var command = ReleaseCommand(command: try Self.words(beforeRelease, "--before-release"))
        if let text = beforeReleaseTimeout {
            command.timeoutMilliseconds = try DurationParser.milliseconds(text, flag: "--before-release-timeout")
        }
        return command
    }

    /// Split as in Compose files: what only a shell understands is refused, and not dropped.
    package static func words(_ text: String, _ name: String) throws(CLIError) -> [String] {
        let hint = "let one read it: \(name) \"sh -c '…'\""
        let split: CommandText.Words
        do throws(CommandText.Failure) { split = try CommandText.split(text) } catch {
            let what = error == .bracket ? "a bracket outside of quotes" : "a quote that is not closed"
            throw .usage("\(name) has \(what), and no shell reads it", hint: hint)
        }
        guard split.dropped.isEmpty else {
            throw .usage("\(name): no shell reads `\(split.dropped.prefix(60))`", hint: hint)
        }
        guard !split.words.isEmpty else {
            throw .usage("\(name) names no command", hint: "write it as 'python manage.py migrate'")
        }
        return split.words
    }

    /// A plan is of a release for all replicas.
    package func refuseShare() throws(CLIError) {
        guard canary != nil else { return }
        throw .usage("a plan is of a release for all replicas", hint: "leave out --canary, or --dry-run and --plan")
    }

    /// In the spelling of the API; nil for all replicas.
    package func share() throws(CLIError) -> String? {
        guard let canary else { return nil }
        do throws(Problem) { return try CanaryShare(canary).description } catch {
            throw .usage("--canary: \(error.detail)", hint: error.hint)
        }
    }
}
