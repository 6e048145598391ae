// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse
internal import Projects

struct ImagePush: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "push", abstract: "Push an image to the cluster or to a registry.",
        discussion: """
            If the name has no registry host, the image is read from docker, podman or
            buildah on this machine and pushed to the cluster. An archive (*.tar, ./FILE or
            -) is also pushed to the cluster.

            If the name has a registry host (docker.io for Docker Hub), or you specify a
            second name, the node's image is pushed to that registry with the stored
            login (`hivemind registry login`). For a multi-platform image, only this node's
            platform is pushed.

            Layers that the destination already has are skipped.
            """,
        examples: "push app:1.2", "push app.tar", "image push registry:5000/team/app:1.2",
        "image push app:1.2 registry:5000/team/app:1.2")

    @Argument(help: "Image or archive to push.", completion: .custom(completeNames)) var image: String
    @Argument(
        help: ArgumentHelp("Destination in a registry (default: the image's name).", valueName: "registry/name:tag"))
    var target: String?
    @Option(
        "Read the image from this local tool and push it to the cluster, even if its name has a registry host.",
        valueName: "program")
    var from: ImageBuild.Builder?
    @Option("Timeout of the push (default: 30m).", valueName: "duration") var timeout: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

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
        var block = Block()
        block.add("image", answer.value.name)
        block.add("digest", answer.value.digest)
        block.add("sent", Format.share(answer.value.sentBytes, of: answer.value.sizeBytes))
        try output.show(answer, names: [answer.value.name], as: block)
    }

    private func bringIn() async throws {
        guard target == nil else {
            throw CLIError.usage(
                "cannot use --from, which pushes to the cluster, with a destination in a registry",
                hint: "use only one of them")
        }
        var verb = try await ImageImport.asyncParse(["-"])
        (verb.file, verb.from, verb.timeout, verb.global) = (image, from, timeout, global)
        verb.owner = owner
        if from == nil, PushWay(image) == .local {
            let terminal = Terminal.current
            do throws(CLIError) { verb.from = try ImageBuild.builder(terminal) } catch {
                throw CLIError(
                    error.exit,
                    "cannot push `\(image)`: it has no registry host, and none of docker, podman and buildah is "
                        + "installed on this machine",
                    hint: "push an archive instead; or, to push an image from the node to a registry: hivemind "
                        + "push \(image) HOST/NAME:TAG")
            }
        }
        try await verb.run()
    }
}
