// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppStop: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "stop", abstract: "Stop apps without deleting them.",
        discussion: """
            Each task receives its stop signal and has its stop timeout to exit. The app
            keeps its replica count, address, ports and volumes; no other app can use them.
            `hivemind app start` starts it again, and so do deploy, update, restart and
            rollback. Scaling a stopped app sets how many replicas it will start with.
            """,
        examples: "app stop web", "app stop shop/db")

    @OptionGroup package var apps: AppNamesArgument
    @OptionGroup var part: ServiceChoice
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let words = try apps.requiredOrLocal(terminal)
        let (client, output) = try global.connect(scope)
        let given = try await AppWords.resolve(words, .stop, client, terminal)
        if let parts = try part.parts(given) {
            let life = ServiceLife(client: client, output: output, action: .stop)
            return try await life.run(parts, wait: wait, started: started)
        }
        let timeout = try wait.limit()
        let known = given.count > 1 ? try await KnownApps(given, client) : nil
        let names = known?.names ?? given
        var answers: [Answer<AppView>] = []
        try await DryRun.each(names) { name in
            answers.append(try await client.call(AppAPI.stop, name))
        }
        for (index, name) in names.enumerated() where !wait.isNotWaiting {
            let watch = RolloutWatch(client: client, app: name, terminal: terminal, timeout: timeout, started: started)
            let told = answers[index]
            answers[index] = try await terminal.wait(
                interrupted: "stopped waiting; the tasks of `\(name)` are still stopping",
                hint: "run `hivemind ps \(name)\(output.context)` to see their progress"
            ) {
                try await watch.stopped(told)
            }
        }
        for (name, answer) in zip(names, answers) {
            let result =
                answer.value.status != .stopped
                ? "was started again in the meantime" : wait.isNotWaiting ? "is being stopped" : "is stopped"
            try output.report(answer, name: name, "app `\(name)` \(result)")
            if !wait.isNotWaiting, let reason = answer.value.reason { output.note(reason.message.printable) }
        }
        try known?.end()
        output.next("app start \(names.joined(separator: " "))")
    }
}
