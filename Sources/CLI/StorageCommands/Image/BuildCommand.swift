// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Model
internal import Projects
internal import Transfers

package struct BuildCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "build", abstract: "Build an image from a Dockerfile, for every node.",
        discussion: """
            The work is done by docker, podman, buildah or BuildKit's buildctl, the first
            that this machine has (HIVEMIND_BUILDER names one); the result is brought in,
            and the other nodes take it from there.

            Examples:
              hivemind build -t shop:1.4 .
              hivemind build -t shop:1.4 -f docker/Dockerfile --build-arg VERSION=1.4 .
            """)

    @Option(
        name: [.customShort("t"), .long],
        help: ArgumentHelp("Name of the image (default the directory's); repeatable.", valueName: "name:tag"))
    var tag: [String] = []
    @Option(
        name: [.customShort("f"), .long],
        help: ArgumentHelp("Dockerfile, where it is not in the directory.", valueName: "path"), completion: .file())
    package var file: String?
    @Option(help: ArgumentHelp("Value for an ARG of the Dockerfile; repeatable.", valueName: "name[=value]"))
    var buildArg: [String] = []
    @Option(help: ArgumentHelp("Stage to stop at.", valueName: "name"))
    package var target: String?
    @Option(help: ArgumentHelp("Label of the image; repeatable.", valueName: "name=value"))
    var label: [String] = []
    @Flag(help: "Make every step anew.")
    var noCache = false
    @Flag(help: "Ask the registry for newer images that it builds on.")
    package var pull = false
    @Argument(help: "Directory with the Dockerfile and what it copies.", completion: .directory)
    package var context: String = "."
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") var owner: ImageOwnerOption

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let image = try tag.first ?? Self.name(like: context, output.terminal)
        let build = ImageBuild(
            image: image, context: context, file: file, target: target, arguments: buildArg, labels: label,
            isWithoutCache: noCache, pulls: pull, tags: tag.filter { $0 != image })
        let images = try await build.run(owner.client(global), output.terminal)
        try output.show(json: images.body, names: images.value.items.map(\.name)) {
            ImageList.table(images.value.items, now: output.terminal.now(), isWide: $0.isWide).rendered($0)
        }
        output.next("app deploy NAME --image \(image)")
    }

    /// `/srv/My Shop` gives `my-shop:latest`.
    private static func name(like context: String, _ terminal: Terminal) throws(CLIError) -> String {
        var name = ""
        // What is fetched from elsewhere has no directory here.
        let parts = context.contains("://") ? [] : terminal.absolutePath(context).split(separator: "/")
        for character in (parts.last { $0 != "." } ?? "").lowercased() {
            let isPlain = character.isASCII && (character.isLetter || character.isNumber)
            if isPlain { name.append(character) } else if !name.isEmpty, name.last != "-" { name.append("-") }
        }
        if name.last == "-" { name.removeLast() }
        guard !name.isEmpty else { throw .usage("which name is the image to have?", hint: "write -t NAME:TAG") }
        terminal.note("note: the image is named `\(name):latest` after its directory; -t gives it another name")
        return "\(name):latest"
    }
}
