// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ImageInspect: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show details of an image on this node.",
        discussion: """
            Examples:
              hivemind image info nginx:1.27
              hivemind image info nginx:1.27 -o jsonpath='{.labels}'
            """)

    @OptionGroup var images: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let names = try images.required("image")
        let output = try global.result()
        try await EachOf.show(names, output) { name in
            let image = try await owner.client(global).call(ImageAPI.details, query: [("name", name)])
            try output.show(image, names: [image.value.name], as: Self.block(image.value, now: output.terminal.now()))
        }
    }

    static func block(_ image: ImageDetails, now: Timestamp) -> Block {
        var block = Block()
        func add(_ title: String, _ value: String?) { if let value, !value.isEmpty { block.add(title, value) } }
        /// As it is typed, so that one word with a space is not taken for two.
        func words(_ words: [String]) -> String {
            words.map { $0.isEmpty || $0.contains(" ") ? "\"\($0)\"" : $0 }.joined(separator: " ")
        }
        add("image", image.name)
        add("digest", image.digest)
        add("id", image.configDigest)
        add("platform", image.platform)
        add("created", image.createdAt.map { "\($0), \(Format.age($0, now: now) ?? "0 s") ago" })
        add("author", image.author)
        add("size", "\(Format.bytes(image.sizeBytes)) in \(plural(image.layers.count, "layer"))")
        add("entrypoint", words(image.entrypoint))
        add("command", words(image.command))
        add("user", image.user)
        add("directory", image.workingDirectory)
        add("stop signal", image.stopSignal)
        add("ports", image.ports.joined(separator: ", "))
        add("volumes", image.volumes.joined(separator: ", "))
        for variable in image.environment { add("env", variable) }
        for (name, value) in image.labels.sorted(on: \.key) { add("label", "\(name)=\(value)") }
        return block
    }
}
