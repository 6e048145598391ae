// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import CommandSupport
package import Console

package struct UnpauseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "unpause", abstract: "Resume paused containers.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N) or a task ID.
            """,
        examples: "unpause web")

    @Argument(help: "Apps, services, replicas or tasks to resume.", completion: .custom(completeTargets)) var targets:
        [String]
    @Flag(help: "Do not wait until the containers have resumed.") var noWait = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await TaskPause(isPausing: false, waits: !noWait).run(
            targets, global.client(scope), try global.result(scope))
    }
}
