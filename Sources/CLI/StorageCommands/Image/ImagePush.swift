// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse
internal import Projects
internal import Transfers

struct ImagePush: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "push", abstract: "Send an image to the cluster, or to a registry.",
        discussion: """
            A name without a registry's host is an image of this machine's docker, podman
            or buildah, and goes to the cluster; so does an archive (*.tar, ./FILE or -).

            With a host (docker.io for Docker Hub) or a second name, an image of the node
            goes to that registry, with the cluster's login (`hivemind image login`). Of an
            image for several platforms it is the one of this node.

            Layers that are there already are not sent.

            Examples:
              hivemind push app:1.2
              hivemind push app.tar
              hivemind image push registry:5000/team/app:1.2
              hivemind image push app:1.2 registry:5000/team/app:1.2
            """)

    @Argument(help: "The image, or an archive.", completion: .custom(completeNames)) var image: String
    @Argument(help: ArgumentHelp("Where to, when its name does not say that.", valueName: "registry/name:tag"))
    var target: String?
    @Option(help: ArgumentHelp("Take it from this program to the cluster, whatever its name.", valueName: "program"))
    var from: ImageBuild.Builder?
    @Option(help: ArgumentHelp("Give up after this time (default 30m).", valueName: "duration"))
    var timeout: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var owner: ImageOwnerOption

    func run() async throws {
        if from != nil || (target == nil && PushWay(image) != .registry) { return try await bringIn() }
        let output = try global.result()
        let limit = try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") } ?? 1_800_000
        let shown = "pushing \(target ?? image)"
        var progress = Progress(terminal: output.terminal)
        progress.update([("", shown)])
        defer { progress.clear() }
        let client = owner.client(global)
        let watch = PullWatch(client: client, terminal: output.terminal)
        let request = PushImageRequest(image: image, target: target)
        let answer = try await LoginHandover(client: client, terminal: output.terminal).retrying {
            try await watch.push(request, timeout: .milliseconds(limit)) { progress.update([("", shown)] + $0) }
        } clearing: {
            progress.clear()
        }
        progress.clear()
        try output.show(json: answer.body, names: [answer.value.name]) { style in
            var block = Block()
            block.add("image", answer.value.name)
            block.add("digest", answer.value.digest)
            block.add("sent", Format.share(answer.value.sentBytes, of: answer.value.sizeBytes))
            return block.rendered(style)
        }
    }

    private func bringIn() async throws {
        guard target == nil else {
            throw CLIError.usage(
                "--from sends to the cluster, a second name to a registry", hint: "leave one of them out")
        }
        var verb = try await ImageImport.asyncParse(["-"])
        (verb.file, verb.from, verb.timeout, verb.global) = (image, from, timeout, global)
        verb.owner = owner
        if from == nil, PushWay(image) == .local {
            let terminal = Terminal.current
            do throws(CLIError) { verb.from = try ImageBuild.builder(terminal) } catch {
                throw CLIError(
                    error.exit,
                    "`\(image)` names no registry, and no docker, podman or buildah is here to take it from",
                    hint: "push an archive of it; or, for an image of the node: hivemind push \(image) HOST/NAME:TAG")
            }
        }
        try await verb.run()
    }
}
