// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseSwitchover: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "switchover", abstract: "Make another replica the primary.",
        discussion: """
            No commit is lost. Open connections are closed, and clients must reconnect.
            """,
        examples: "database switchover db", "database switchover db --to db.3")

    @OptionGroup var name: NameArgument
    @Option("Name, number or node of the new primary (default: the synchronous standby).", valueName: "replica")
    var to: String?
    @Flag(help: "If there is no primary, promote the replica even if it lacks commits.") var force: Bool = false
    @Flag(name: .yes, help: "Do not ask for confirmation of --force.") var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try name.database()
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        if force {
            guard let to else {
                throw CLIError.usage(
                    "--force requires --to",
                    hint: "run `hivemind database info \(name)\(scope.flag)` to list the replicas")
            }
            try watch.output.terminal.confirm("promote `\(to)` and lose the commits that it lacks", yes: yes)
        }
        let first: Answer<DatabaseView> = try await watch.client.call(
            DatabaseAPI.switchover, name, body: SwitchoverRequest(to: to, force: force))
        let target: String? = first.value.switchoverTo ?? first.value.primary
        // The next failover needs a synchronous standby, so the switchover includes choosing one.
        let hadStandby: Bool = !force && first.value.members.contains { $0.role == .sync }
        try await watch.follow(first, "switchover") { view in
            guard view.switchoverTo == nil, let primary = view.primary else { return false }
            guard primary == target else {
                throw CLIError(
                    .general, "`\(target ?? name)` did not take over; the primary is `\(primary)`",
                    hint: "run `hivemind why \(view.app)\(scope.flag)`")
            }
            if force, view.status == .unavailable, let problem = view.problems.first {
                watch.output.note("warning: \(problem.message)\(problem.hint.map { "; \($0)" } ?? "")")
            }
            return !hadStandby || view.members.contains { $0.role == .sync && $0.state == "streaming" }
        } text: { view, _ in
            "the primary of database `\(view.name)` is `\(view.primary ?? "")` on node `\(view.primaryNode ?? "")`\n"
        }
        watch.output.next("database info \(name)")
    }
}
