// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppStart: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "start", abstract: "Start stopped apps.",
        discussion: """
            Apps start with the replica count, address, ports and volumes they had before.
            If an app was stopped during a rollout, the rollout continues, and the command
            reports its result like a deploy.
            """,
        examples: "app start web", "app start shop/db")

    @OptionGroup package var apps: AppNamesArgument
    @OptionGroup var part: ServiceChoice
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await AppLauncher(apps: apps, part: part, wait: wait, global: global, scope: scope).run(.start)
    }
}

/// Runs `app stop`, `app start` and `app restart`.
struct AppLauncher {
    var apps: AppNamesArgument
    var part: ServiceChoice
    var wait: WaitOptions
    var global: GlobalOptions
    var scope: NamespaceOption

    func run(_ action: ServiceAction) async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let words = try apps.requiredOrLocal(terminal)
        let (client, output) = try global.connect(scope)
        let given = try await AppWords.resolve(words, .init(rawValue: action.rawValue) ?? .restart, client, terminal)
        if let parts = try part.parts(given) {
            let life = ServiceLife(client: client, output: output, action: action)
            return try await life.run(parts, wait: wait, started: started)
        }
        let timeout = try wait.limit()
        let known = given.count > 1 ? try await KnownApps(given, client) : nil
        let names = known?.names ?? given
        var answers: [Answer<AppView>] = []
        try await DryRun.each(names) { answers.append(try await action.send(to: $0, client)) }
        for (name, answer) in zip(names, answers) {
            if action == .stop {
                let watch = RolloutWatch(
                    client: client, app: name, terminal: terminal, timeout: timeout, started: started)
                try await finishStop(answer, watch, of: name, output)
            } else {
                let outcome = RolloutOutcome(client: client, output: output, app: name, verb: action.rawValue)
                try await outcome.finish(answer, wait: wait, started: started)
            }
        }
        try known?.end()
        if action == .stop { output.next("app start \(names.joined(separator: " "))") }
    }
}
