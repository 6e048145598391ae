// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import Transfers

struct ImageSave: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "save", abstract: "Write images of this node to an archive.",
        discussion: """
            An OCI archive, which `hivemind image import` and `docker load` read. Of an
            image for several platforms it has the one of this node.

            Examples:
              hivemind image save app:1.2 -o app.tar
              hivemind image save app:1.2 db:7 | gzip > images.tar.gz
              hivemind image save app:1.2 | docker load
            """)

    @Argument(help: "The images.", completion: .custom(completeNames)) var images: [String]
    @Option(
        name: [.customShort("o"), .long],
        help: ArgumentHelp("File to write (default -, standard output).", valueName: "file"), completion: .file())
    var output = "-"
    @Flag(help: "Replace the file when it is there.") var force = false
    @OptionGroup(title: "Common") var connection: ConnectionOptions
    @OptionGroup(title: "Common") var owner: ImageOwnerOption

    func run() async throws {
        let terminal = Terminal.current
        if let name = images.first(where: { $0.isEmpty || $0.contains(",") }) {
            throw CLIError.usage("`\(name)` is not an image", hint: "part several images by spaces")
        }
        guard output != "-" || !terminal.isOutputTTY else {
            throw CLIError.usage(
                "an archive is nothing for a terminal", hint: "name a file with -o, or pass it on with |")
        }
        let path = terminal.absolutePath(output)
        guard force || output == "-" || access(path, F_OK) != 0 else {
            throw CLIError(.conflict, "`\(path)` is there already", hint: "name another file, or add --force")
        }
        let client = owner.client(connection.global)
        let write = terminal.writeData
        var target: DataFile?
        var count: Int64 = 0
        do {
            try await client.pieces(
                ImageAPI.archive, query: [("name", images.joined(separator: ","))], timeout: .seconds(24 * 3_600)
            ) { piece in
                // Nothing is made for an image that is not there.
                if output != "-", target == nil { target = try DataFile(path) }
                count += Int64(piece.count)
                if let target { try target.write(piece) } else { try write(piece) }
            }
            try target?.finish()
        } catch {
            target?.discard()
            throw error
        }
        if output != "-" { terminal.note("\(Format.bytes(count)) are in `\(output)`") }
    }
}
