// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model

struct ImageSave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "save", abstract: "Save images from this node to an archive.",
        discussion: """
            Writes an OCI archive, which `hivemind image import` and `docker load` can
            read. For a multi-platform image, only this node's platform is saved.
            """,
        examples: "image save app:1.2 -o app.tar", "image save app:1.2 db:7 | gzip > images.tar.gz",
        "image save app:1.2 | docker load")

    @Argument(help: "Names of the images to save.", completion: .custom(completeNames)) var images: [String]
    @Option("File to write, or - for standard output.", valueName: "file", short: "o", completion: .file())
    var output = "-"
    @Flag(help: "Overwrite the file if it exists.") var force = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var owner: ImageOwnerOption

    func run() async throws {
        let terminal = Terminal.current
        if let name = images.first(where: { $0.isEmpty || $0.contains(",") }) {
            throw CLIError.usage("invalid image name `\(name)`", hint: "separate images with spaces")
        }
        guard output != "-" || !terminal.isOutputTTY else {
            throw CLIError.usage(
                "cannot write an archive to a terminal", hint: "specify a file with -o, or redirect the output")
        }
        let path = terminal.absolutePath(output)
        guard force || output == "-" || access(path, F_OK) != 0 else { throw CLIError.fileExists(path) }
        let client = owner.client(connection.global)
        let write = terminal.writeData
        var target: NewFile?
        var count: Int64 = 0
        do {
            try await client.pieces(
                ImageAPI.archive, query: [("name", images.joined(separator: ","))], timeout: .seconds(24 * 3_600)
            ) { piece in
                // Nothing is made for an image that is not there.
                if output != "-", target == nil { target = try NewFile(path) }
                count += Int64(piece.count)
                if let target { try target.write(piece) } else { try write(piece) }
            }
            try target?.finish()
        } catch {
            target?.discard()
            throw error
        }
        if output != "-" { terminal.note("saved \(Format.bytes(count)) to `\(output)`") }
    }
}
