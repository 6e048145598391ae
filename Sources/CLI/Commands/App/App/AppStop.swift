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
        try await AppLauncher(apps: apps, part: part, wait: wait, global: global, scope: scope).run(.stop)
    }
}

extension AppLauncher {
    /// Waits until the app has stopped, and reports it.
    func finishStop(_ told: Answer<AppView>, _ watch: RolloutWatch, of name: String, _ output: Output) async throws {
        var answer: Answer<AppView> = told
        if !wait.isNotWaiting {
            answer = try await output.terminal.wait(
                interrupted: "stopped waiting; the tasks of `\(name)` are still stopping",
                hint: "run `hivemind ps \(name)\(output.context)` to see their progress"
            ) {
                try await watch.stopped(told)
            }
        }
        let result =
            answer.value.status != .stopped
            ? "was started again in the meantime" : wait.isNotWaiting ? "is being stopped" : "is stopped"
        try output.report(answer, name: name, "app `\(name)` \(result)")
        if !wait.isNotWaiting, let reason = answer.value.reason { output.note(reason.message.printable) }
    }
}
