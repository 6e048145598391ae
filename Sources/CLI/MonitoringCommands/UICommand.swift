// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Glibc
internal import Model

package struct UICommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "ui", abstract: "Open the web page of this node.",
        discussion: """
            Prints a link that logs you in once, within two minutes, as who you are here,
            and opens it where there is a browser. On the node itself the page is served on
            127.0.0.1 alone; from elsewhere take `ssh -L 4480:127.0.0.1:4480 NODE`, or the
            port of the API, which every node of a cluster has:
            `hivemind --context NAME ui`.

            Example:
              hivemind ui
            """)

    @Flag(help: "Only print the link.")
    var noOpen = false
    @OptionGroup(title: "Common") package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let client = global.client()
        let link = try await client.call(TokenAPI.createPageLink)
        try output.show(json: link.body, names: [link.value.url]) { _ in "\(link.value.url)\n" }
        guard !noOpen, output.terminal.isOutputTTY, !output.format.isForPrograms,
            output.terminal.environment("DISPLAY") != nil || output.terminal.environment("WAYLAND_DISPLAY") != nil
        else { return }
        // Where there is none, the link is there to be copied.
        _ = try? ChildProgram.run(["xdg-open", link.value.url])
    }
}
