// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Model
internal import Parse
internal import Projects

struct ImageImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Import images from an archive or a root file system.",
        discussion: """
            The file is an OCI or Docker image archive. If you also specify an image name
            as the second argument, the file is a tar archive of a root file system, such
            as one from debootstrap, and becomes a single-layer image. Use --change to
            apply the Dockerfile instructions CMD, ENTRYPOINT, ENV, EXPOSE, LABEL, USER,
            VOLUME and WORKDIR to it.

            Layers that the node already has are not uploaded, unless the archive is
            compressed or piped. With --from, no archive is needed: the image is read from
            docker, podman or buildah.

            Examples:
              hivemind image import app.tar
              hivemind image import app:1.2 --from docker
              hivemind image import app.tar.gz --name team/app:1.2
              docker save app | hivemind image import -
              hivemind image import rootfs.tar.gz team/debian:12 --change 'CMD ["bash"]'
              tar -C tree -c . | hivemind image import - team/tree:1
            """)

    @Argument(
        help: "Tar file, optionally compressed with gzip or zstd, or - for standard input.",
        completion: .file(extensions: ["tar", "gz", "tgz", "zst"]))
    var file: String
    @Argument(help: "Name of the image to create from a root file system.")
    var image: String?
    @Option("Image name to use if the archive contains none.", valueName: "ref") var name: String?
    @Option(
        "Import an image from this local tool; the first argument is then an image name instead of a file.",
        valueName: "program")
    var from: ImageBuild.Builder?
    @Option("Timeout of the import (default: 30m).", valueName: "duration") var timeout: String?
    @OptionGroup(title: "Root file systems") var system: FileSystemOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    /// Problems that are about the archive itself.
    private static let archiveCodes: [String] = [Problem.Code.imageInvalid.rawValue, Problem.Code.noSpace.rawValue]

    func run() async throws {
        let output = try global.result()
        let client = owner.client(global)
        let limit = try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") } ?? 1_800_000
        let isInput = self.file == "-" && from == nil
        guard !isInput || !output.terminal.isInputTTY else {
            throw CLIError.usage("standard input is a terminal", hint: "pipe an archive into it: docker save IMAGE | …")
        }
        let isSystem = image != nil || !system.isEmpty
        let chosen: String? = image ?? name
        guard image == nil || name == nil, !isSystem || chosen != nil else {
            throw CLIError.usage(
                "importing a root file system requires exactly one image name",
                hint: "run `hivemind image import FILE NAME`")
        }
        guard from == nil || !isSystem else {
            throw CLIError.usage(
                "cannot use --from with a second name, --change, --message or --platform",
                hint: "run `hivemind image import IMAGE --from docker`")
        }
        guard from == nil || output.terminal.laptopPath == nil else {
            throw CLIError.usage("--from does not work through the launcher", hint: "pipe in `docker save IMAGE`")
        }
        let isOnLaptop: Bool = !isInput && output.terminal.laptopPath != nil
        let file: String = isOnLaptop ? try output.terminal.localCopy(of: self.file) : self.file
        let saved = try from.map { _ in try TemporaryFile("image") }
        defer { saved?.remove() }
        if let from, let saved { try from.save(file, to: saved.path, output.terminal) }
        // One that is not there is named by whoever reads it.
        if !isInput, from == nil, access(file, F_OK) == 0 {
            let way = isSystem ? "tar -C \(file) -c . | hivemind image import - NAME" : "docker save IMAGE -o FILE"
            try TarFile.check(file, as: file, directoryHint: "create an archive first: \(way)")
        }
        let shown = isInput ? InputSource.standardInput.name : self.file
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
        } catch var error as CLIError where Self.archiveCodes.contains(error.code ?? "") {
            if error.cause == .notImageArchive {
                error.hint = "to import a root file system, add an image name: hivemind image import FILE NAME"
            }
            // The daemon sees a stream and cannot name the file.
            error.message = "\(shown): \(error.message)"
            throw error
        }
        progress.clear()
        let images: Answer<ItemList<ImageSummary>> = try client.decode(reply)
        try ImageList.show(images, output)
        output.next("app deploy NAME --image \(images.value.items.first?.name ?? "IMAGE")")
    }
}
