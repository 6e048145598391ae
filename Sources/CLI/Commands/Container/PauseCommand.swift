// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import CommandSupport
package import Console

package struct PauseCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "pause", abstract: "Pause all processes in running containers.",
        discussion: """
            The processes are frozen and keep their memory. Traffic moves to the other
            containers immediately, health checks are suspended, and no replacements are
            started. `hivemind unpause` resumes them. A deploy, stop or delete stops paused
            containers like running ones. A target is APP, APP/SERVICE, APP.N (replica N)
            or a task ID.
            """,
        examples: "pause web", "pause web.2")

    @Argument(help: "Apps, services, replicas or tasks to pause.", completion: .custom(completeTargets)) var targets:
        [String]
    @Flag(help: "Do not wait until the containers are paused.") var noWait = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await TaskPause(isPausing: true, waits: !noWait).run(
            targets, global.client(scope), try global.result(scope))
    }
}
