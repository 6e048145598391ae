// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminAnswerNames: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "answer-names", abstract: "Answer names of containers while no daemon runs.",
        discussion: """
            A daemon that ends has it started; it ends when the next one answers.

            Example:
              hivemind admin answer-names /var/lib/hivemind/state.sqlite --sockets 3 --file 4711
            """, shouldDisplay: false)

    @Argument(help: "The state that the daemon left.", completion: .file())
    package var state: String
    @Option(help: ArgumentHelp("How many sockets of the name server it is given.", valueName: "n"))
    package var sockets: Int

    @Option(help: ArgumentHelp("Number of the file at which the next daemon asks for them.", valueName: "n"))
    package var file: UInt64

    package init() {}
}
