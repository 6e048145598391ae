// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import FeatureAPI
internal import Model

package struct BuildCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "build", abstract: "Build an image from a Dockerfile.",
        discussion: """
            The cluster builds the image, so this machine needs no builder. The result
            belongs to the current namespace, and every node can run it. To build on this
            machine instead, set HIVEMIND_BUILDER to docker, podman or buildctl, or to
            `local` for the first installed builder.
            """,
        examples: "build -t shop:1.4 .", "build -t shop:1.4 -f docker/Dockerfile --build-arg VERSION=1.4 .")

    @Option("Name and tag of the image (default: the directory's name). Repeatable.", valueName: "name:tag", short: "t")
    var tag: [String] = []
    @Option(
        "Path of the Dockerfile (default: Dockerfile in the build context).", valueName: "path", short: "f",
        completion: .file())
    package var file: String?
    @Option("Set a build argument (ARG in the Dockerfile). Repeatable.", valueName: "name[=value]")
    var buildArg: [String] = []
    @Option("Target build stage.", valueName: "name") package var target: String?
    @Option("Set a label on the image. Repeatable.", valueName: "name=value") var label: [String] = []
    @Option("Give a secret to RUN --mount=type=secret. Repeatable.", valueName: "id=name[,src=file|,env=name]")
    var secret: [String] = []
    @Option("Add a named context: a directory or docker-image://IMAGE. Repeatable.", valueName: "name=source")
    var buildContext: [String] = []
    @Flag(help: "Do not use the build cache.")
    var noCache = false
    @Flag(help: "Always try to pull newer versions of the base images.")
    package var pull = false
    @Argument(
        help: "Build context: the directory with the Dockerfile and the files that it copies.", completion: .directory)
    package var context: String = "."
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let image = try tag.first ?? Self.name(like: context, output.terminal)
        var build = ImageBuild(
            image: image, context: context, file: file, target: target, arguments: buildArg, labels: label,
            isWithoutCache: noCache, pulls: pull, tags: tag.filter { $0 != image })
        for text in secret {
            let (name, value): (String, SecretBytes) = try Self.secret(text, output.terminal)
            build.secrets[name] = value
        }
        for pair in buildContext.map({ $0.split(separator: "=", maxSplits: 1).map(String.init) }) {
            guard pair.count == 2 else { throw CLIError.usage("invalid --build-context", hint: "use NAME=SOURCE") }
            build.contexts[pair[0]] = pair[1]
        }
        let images = try await build.run(owner.client(global), output.terminal)
        try ImageList.show(images, output)
        output.next("app deploy NAME --image \(image)\(owner.namespace.map { ObjectKey.flag(namespace: $0) } ?? "")")
    }

    /// As in Docker, an ID alone names an environment variable or else a file.
    private static func secret(_ text: String, _ terminal: Terminal) throws -> (String, SecretBytes) {
        let pairs: [[String]] = text.split(separator: ",").map {
            $0.split(separator: "=", maxSplits: 1).map(String.init)
        }
        let fields: [String: String] = Dictionary(pairs.filter { $0.count == 2 }.map { ($0[0], $0[1]) }) { $1 }
        guard let name = fields["id"], fields.count == pairs.count,
            Set(fields.keys).isSubset(of: ["id", "src", "source", "env", "type"])
        else { throw CLIError.usage("invalid --secret", hint: "use id=NAME,src=FILE or id=NAME,env=VARIABLE") }
        let source: String? = fields["src"] ?? fields["source"]
        let variable: String? = fields["env"] ?? (fields["type"] == "env" ? source ?? name : nil)
        if variable != nil || source == nil, let value = terminal.environment(variable ?? name) {
            return (name, SecretBytes(Array(value.utf8)))
        }
        if let variable {
            throw CLIError.usage("environment variable `\(variable)` is not set", hint: "set it, or use src=FILE")
        }
        return (name, SecretBytes(try terminal.readFile(.file(source ?? name))))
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
