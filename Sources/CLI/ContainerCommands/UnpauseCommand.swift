// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import CommandSupport
package import Console

package struct UnpauseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "unpause", abstract: "Let paused containers go on.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N for its N-th replica, or the id of a task.

            Example:
              hivemind unpause web
            """)

    @Argument(help: "What is meant.", completion: .custom(completeTargets)) var targets: [String]
    @Flag(help: "Return at once.") var noWait = false
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await TaskPause(isPausing: false, waits: !noWait).run(
            targets, global.client(namespace: scope.namespace), try global.result(namespace: scope.namespace))
    }
}
