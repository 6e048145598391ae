// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import CommandSupport
package import Console

package struct PauseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Freeze running containers.",
        discussion: """
            Their processes stop where they are and keep what they have in memory. Other
            containers get their traffic at once, health checks rest, and nothing is
            started in their place. `hivemind unpause` lets them go on; a deploy, a stop or
            a delete ends them as if they ran. A target is APP, APP/SERVICE, APP.N for its
            N-th replica, or the id of a task.

            Examples:
              hivemind pause web
              hivemind pause web.2
            """)

    @Argument(help: "What is meant.", completion: .custom(completeTargets)) var targets: [String]
    @Flag(help: "Return at once.") var noWait = false
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await TaskPause(isPausing: true, waits: !noWait).run(
            targets, global.client(namespace: scope.namespace), try global.result(namespace: scope.namespace))
    }
}
