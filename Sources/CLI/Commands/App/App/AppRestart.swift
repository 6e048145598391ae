// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppRestart: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Restart an app by replacing its tasks one by one.",
        discussion: "Examples:\n  hivemind app restart web\n  hivemind app restart shop/db")

    @OptionGroup package var apps: AppNamesArgument
    @OptionGroup var part: ServiceChoice
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let words = try apps.requiredOrLocal(terminal)
        let (client, output) = try global.connect(scope)
        let given = try await AppWords.resolve(words, .restart, client, terminal)
        if let parts = try part.parts(given) {
            let life = ServiceLife(client: client, output: output, action: .restart)
            return try await life.run(parts, wait: wait, started: started)
        }
        let known = given.count > 1 ? try await KnownApps(given, client) : nil
        let names = known?.names ?? given
        var answers: [Answer<AppView>] = []
        try await DryRun.each(names) { name in
            answers.append(try await client.call(AppAPI.restart, name))
        }
        for (name, answer) in zip(names, answers) {
            let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "restart")
            try await outcome.finish(answer, wait: wait, started: started)
        }
        try known?.end()
    }
}
