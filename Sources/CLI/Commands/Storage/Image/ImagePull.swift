// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct ImagePull: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "pull", abstract: "Pull images to this node.",
        discussion: """
            In a directory with a Compose file, you can also specify service names. Without
            a name, the images of all its services are pulled.
            """,
        examples: "image pull nginx:1.27")

    @Argument(help: "Names of the images to pull.", completion: .custom(completeNames)) var images: [String] = []
    @Option(name: .customLong("name"), help: .hidden) var name: String?
    @Option("Timeout of each pull (default: none while it makes progress).", valueName: "duration") var timeout: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let output = try global.result()
        // The daemon ends a pull that makes no progress.
        let limit = try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") } ?? 20 * 86_400_000
        for name in try meant(output) { try await pull(name, limit, output) }
    }

    private func meant(_ output: Output) throws -> [String] {
        let words = images + [name].compactMap(\.self)
        let own = LocalProject.images(output.terminal, ofEveryProfile: !words.isEmpty)
        guard !words.isEmpty || !own.isEmpty else {
            throw CLIError.usage("no image specified", hint: "specify the image as the first argument")
        }
        var seen: Set<String> = []
        let named = words.isEmpty ? own.map(\.image) : words
        return named.map { word in
            guard let image = own.first(where: { $0.service == word })?.image else { return word }
            if image != word { output.note("service `\(word)` in the Compose file uses image \(image)") }
            return image
        }.filter { seen.insert($0).inserted }
    }

    private func pull(_ name: String, _ limit: Int64, _ output: Output) async throws {
        var progress = Progress(terminal: output.terminal)
        progress.update([("", "pulling \(name)")])
        defer { progress.clear() }
        let client = owner.client(global)
        let watch = PullWatch(client: client, terminal: output.terminal)
        let answer = try await LoginHandover(client: client, terminal: output.terminal).retrying {
            try await watch.pull(name, timeout: .milliseconds(limit)) {
                progress.update([("", "pulling \(name)")] + $0)
            }
        } clearing: {
            progress.clear()
        }
        progress.clear()
        var block = Block()
        block.add("image", answer.value.name)
        block.add("digest", answer.value.digest)
        block.add("size", Format.bytes(answer.value.sizeBytes))
        try output.show(answer, names: [answer.value.name], as: block)
        output.next("app deploy NAME --image \(answer.value.name)")
    }
}
