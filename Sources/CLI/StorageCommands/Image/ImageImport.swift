// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Glibc
internal import Model
internal import Parse
internal import Projects
internal import Transfers

struct ImageImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Load images from an archive, or make one of a root file system.",
        discussion: """
            The archive is an OCI or docker archive. With a name behind it, it is the tar
            file of a root file system, as debootstrap makes one, and becomes an image of
            one layer. --change says what that runs: CMD, ENTRYPOINT, ENV, EXPOSE, LABEL,
            USER, VOLUME and WORKDIR, as in a Dockerfile.

            Layers that the node has are not sent, unless the archive is packed or comes by
            a pipe. --from needs none: it takes an image of docker, podman or buildah.

            Examples:
              hivemind image import app.tar
              hivemind image import app:1.2 --from docker
              hivemind image import app.tar.gz --name team/app:1.2
              docker save app | hivemind image import -
              hivemind image import rootfs.tar.gz team/debian:12 --change 'CMD ["bash"]'
              tar -C tree -c . | hivemind image import - team/tree:1
            """)

    @Argument(
        help: "The tar file, also compressed with gzip or zstd; - for standard input.",
        completion: .file(extensions: ["tar", "gz", "tgz", "zst"]))
    var file: String
    @Argument(help: "Name of the image that a root file system becomes.")
    var image: String?
    @Option(help: ArgumentHelp("Name for an image the archive does not name.", valueName: "ref"))
    var name: String?
    @Option(
        help: ArgumentHelp("Program of this machine whose image is named in place of the file.", valueName: "program"))
    var from: ImageBuild.Builder?
    @Option(help: ArgumentHelp("Give up after this time (default 30m).", valueName: "duration"))
    var timeout: String?
    @OptionGroup(title: "Root file systems") var system: FileSystemOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var owner: ImageOwnerOption

    func run() async throws {
        let output = try global.result()
        let client = owner.client(global)
        let limit = try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") } ?? 1_800_000
        let isInput = file == "-" && from == nil
        guard !isInput || !output.terminal.isInputTTY else {
            throw CLIError.usage("standard input is a terminal", hint: "pipe an archive into it: docker save IMAGE | …")
        }
        let isSystem = image != nil || !system.isEmpty
        let chosen: String? = image ?? name
        guard image == nil || name == nil, !isSystem || chosen != nil else {
            throw CLIError.usage(
                "the image of a root file system has one name", hint: "write `hivemind image import FILE NAME`")
        }
        guard from == nil || !isSystem else {
            throw CLIError.usage(
                "--from takes an image as it is", hint: "write `hivemind image import IMAGE --from docker`")
        }
        let saved = try from.map { _ in try TemporaryFile("image") }
        defer { saved?.remove() }
        if let from, let saved { try from.save(file, to: saved.path, output.terminal) }
        // One that is not there is named by whoever reads it.
        if !isInput, from == nil, access(file, F_OK) == 0 {
            let way = isSystem ? "tar -C \(file) -c . | hivemind image import - NAME" : "docker save IMAGE -o FILE"
            try TarFile.check(file, as: file, directoryHint: "make an archive of the image: \(way)")
        }
        let shown = isInput ? InputSource.standardInput.name : file
        var progress = Progress(terminal: output.terminal)
        progress.update([("", "importing \(shown)")])
        defer { progress.clear() }
        var made: FileSystemArchive?
        if isSystem { made = try await system.archive(of: file, source: shown, output.terminal) }
        // The file is gone with it.
        defer { withExtendedLifetime(made) {} }
        let path = isInput ? "/dev/stdin" : saved?.path ?? file
        let reply: APIReply
        do {
            reply = try await ImageUpload(client: client).send(
                made?.path ?? path, name: chosen, timeout: .milliseconds(limit)
            ) { progress.update([("", "importing \(shown): \($0)")]) }
        } catch var error as CLIError where error.message.hasPrefix("the archive ") {
            if error.message.hasPrefix("the archive has neither ") {
                error.hint = "of a root file system make an image by naming it: hivemind image import FILE NAME"
            }
            // The daemon sees a stream and cannot name the file.
            error.message = "\(shown): \(error.message)"
            throw error
        }
        progress.clear()
        let images: Answer<ItemList<ImageSummary>> = try client.decode(reply)
        try output.show(json: images.body, names: images.value.items.map(\.name)) {
            ImageList.table(images.value.items, now: output.terminal.now(), isWide: $0.isWide).rendered($0)
        }
        output.next("app deploy NAME --image \(images.value.items.first?.name ?? "IMAGE")")
    }
}
