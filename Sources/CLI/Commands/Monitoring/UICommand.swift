// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Glibc
internal import Model

package struct UICommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "ui", abstract: "Open the web UI.",
        discussion: """
            Prints a login link and opens it in a browser, if one is available. The link
            works once, expires after two minutes, and grants your current permissions.

            After `hivemind cluster set --serve-ui`, the link is at https://hivemind.DOMAIN
            once that has a trusted certificate. Otherwise it is at the node: on 127.0.0.1
            for a local or SSH connection, and on the API port for a context with a token.
            """,
        examples: "ui")

    @Flag(help: "Print the login link without opening a browser.")
    var noOpen = false
    @Flag(
        name: .customLong("public"), inversion: .prefixedNo,
        help: "Always, or never, link to https://hivemind.DOMAIN.")
    var isPublic: Bool?
    @OptionGroup package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let (client, output) = try global.connect()
        let link = try await client.call(TokenAPI.createPageLink, query: [("public", isPublic?.description)])
        try output.show(json: link.body, names: [link.value.url]) { _ in "\(link.value.url)\n" }
        output.warn(link.value.warning)
        guard let forward = try UIForward(link: link.value.url, global) else { return open(link.value.url, output) }
        try await forward.run(output) { open(link.value.url, output) }
    }

    private func open(_ url: String, _ output: Output) {
        guard !noOpen, output.terminal.isOutputTTY, !output.format.isForPrograms else { return }
        if let laptop: Laptop = Laptop.current {
            let _: Bool? = try? laptop.ask("browse", [url])
            return
        }
        guard output.terminal.environment("DISPLAY") != nil || output.terminal.environment("WAYLAND_DISPLAY") != nil
        else { return }
        // Where there is none, the link is there to be copied.
        _ = try? ChildProgram.run(["xdg-open", url])
    }
}
