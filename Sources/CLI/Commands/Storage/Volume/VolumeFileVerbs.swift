// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model

struct VolumePutFile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "put-file", abstract: "Create or replace one file in a volume.",
        discussion: """
            The file is replaced in one step after the upload is complete, and keeps its
            owner and mode. A new file gets the owner of its directory. Missing directories
            are created. The volume's apps keep running.
            """,
        examples: "volume put-file data conf/app.ini ./app.ini")

    @Argument(help: "Name of the volume.") var name: String
    @Argument(help: "Path of the file, relative to the volume's root.") var path: String
    @Argument(help: "Local file to upload.", completion: .file()) var file: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let source: String = output.terminal.absolutePath(file)
        var info = stat()
        guard stat(source, &info) == 0, info.st_mode & S_IFMT == S_IFREG else {
            throw CLIError.usage(
                "`\(file.printable)` is not a file",
                hint: "check the path; for a directory, use `hivemind volume import`")
        }
        let volume: String = try await VolumeName.resolve(name, client, output.terminal)
        let reply: APIReply = try await client.send(
            VolumeAPI.putFile, volume, query: [("path", path)], body: .file(source), timeout: .seconds(1800))
        try output.report(reply, name: path, "wrote `\(path.printable)` in volume `\(volume)`")
    }
}

struct VolumeDeleteFile: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm-file", abstract: "Delete one file or empty directory in a volume.",
        example: "volume rm-file data conf/old.ini --yes")

    @Argument(help: "Name of the volume.") var name: String
    @Argument(help: "Path of the file, relative to the volume's root.") var path: String
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let volume: String = try await VolumeName.resolve(name, client, output.terminal)
        try output.terminal.confirm("delete `\(path.printable)` in volume `\(volume)`", yes: yes)
        let reply: APIReply = try await client.send(VolumeAPI.deleteFile, volume, query: [("path", path)])
        try output.report(reply, name: path, "deleted `\(path.printable)` in volume `\(volume)`")
    }
}
