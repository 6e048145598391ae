// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Projects

package struct BuildCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "build", abstract: "Build an image from a Dockerfile.",
        discussion: """
            The build uses the first of docker, podman, buildah or BuildKit's buildctl that
            is installed on this machine. Set HIVEMIND_BUILDER to choose one. The image is
            imported into the cluster, where every node can use it.

            Examples:
              hivemind build -t shop:1.4 .
              hivemind build -t shop:1.4 -f docker/Dockerfile --build-arg VERSION=1.4 .
            """)

    @Option(
        name: [.customShort("t"), .long],
        help: ArgumentHelp(
            "Name and tag of the image (default: the directory's name). Repeatable.", valueName: "name:tag"))
    var tag: [String] = []
    @Option(
        name: [.customShort("f"), .long],
        help: ArgumentHelp("Path of the Dockerfile (default: Dockerfile in the build context).", valueName: "path"),
        completion: .file())
    package var file: String?
    @Option(help: ArgumentHelp("Set a build argument (ARG in the Dockerfile). Repeatable.", valueName: "name[=value]"))
    var buildArg: [String] = []
    @Option(help: ArgumentHelp("Target build stage.", valueName: "name"))
    package var target: String?
    @Option(help: ArgumentHelp("Set a label on the image. Repeatable.", valueName: "name=value"))
    var label: [String] = []
    @Flag(help: "Do not use the build cache.")
    var noCache = false
    @Flag(help: "Always try to pull newer versions of the base images.")
    package var pull = false
    @Argument(
        help: "Build context: the directory with the Dockerfile and the files that it copies.", completion: .directory)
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
        guard !name.isEmpty else { throw .usage("no image name specified", hint: "add -t NAME:TAG") }
        terminal.note("note: the image is named `\(name):latest` after its directory; use -t to choose another name")
        return "\(name):latest"
    }
}
