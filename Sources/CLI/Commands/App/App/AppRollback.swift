// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppRollback: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "rollback", abstract: "Roll back an app to an earlier release.",
        discussion: """
            By default, rolls back to the most recent successful release that differs from
            the current one. The rollback is a new release with the exact images of the old
            one, even if their tags have moved. It restores the routes, files, configs
            and secrets that were deployed with that release. Replica counts, volumes and
            routes from `route create` are not changed. Other secrets and configs are
            restored only if nothing else differs. Waits for the rollout and uses the exit
            codes of `hivemind app deploy`.
            """,
        examples: "app rollback web", "app rollback web --to 3")

    @OptionGroup package var apps: AppNamesArgument
    @Option("Release number to roll back to; see `hivemind app history`.", valueName: "release") var to: Int?
    @Flag(name: .yes, help: "Do not ask for confirmation before putting data at risk.")
    var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let words = try apps.requiredOrLocal(terminal)
        guard to == nil || words.count == 1 else {
            throw CLIError.usage(
                "--to works with one app only, but \(words.count) apps were specified",
                hint: "remove --to, or specify one app")
        }
        let output = try global.result(scope)
        try await EachOf.run(words) { try await goBack($0, output) }
    }

    private func goBack(_ word: String, _ output: Output) async throws {
        let terminal = output.terminal
        let started = terminal.elapsed()
        let client = global.client(scope).confirmingSharedWrites(yes: yes)
        let name = try await AppWords.app(word, client)
        let answer = try await client.call(AppAPI.rollback, name, body: RollbackRequest(to: to))
        terminal.warn(of: (answer.value.losses ?? []).filter(\.isGrave))
        if answer.operation != nil { await Self.tell(of: name, client, output) }
        for gap in answer.value.warnings ?? [] where gap.code == .rolledBack {
            output.note("warning: \(gap.message.printable)")
        }
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "rollback")
        try await outcome.finish(answer, wait: wait, started: started)
    }

    /// Which release it is may surprise: the last change may have been one of replicas, which stay.
    private static func tell(of app: String, _ client: Client, _ output: Output) async {
        do {
            let releases = try await client.call(AppAPI.releases, app)
            guard let newest = releases.value.items.first, let number = newest.rollbackTo else { return }
            let changes = newest.changes.map { ": \($0.map(Format.change).joined(separator: ", "))" } ?? ""
            output.note("rolling back to release \(number)\(changes); the replica count is unchanged")
        } catch {
            output.note("cannot show what the rollback changes: \(error)")
        }
    }
}
