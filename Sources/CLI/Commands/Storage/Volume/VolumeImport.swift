// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model

struct VolumeImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "import", abstract: "Copy a directory or a tar file into a volume.",
        discussion: """
            The volume is created if it does not exist. Its files are replaced in one step
            after the upload is complete, so a failed import changes nothing. Owners,
            modes, times, links, extended attributes and sparse files are preserved. A tar
            file may be compressed with gzip or zstd.
            """,
        examples: "volume import shop-data ./data", "volume import shop-data data.tar.gz --node beta",
        "volume import shop-data ./data --stop --yes")

    @OptionGroup var volume: NameArgument
    @Argument(help: "Directory or tar file to import, or - for a tar stream on standard input.", completion: .file())
    var source: String?
    @Option(help: "Node for the volume, if it is not on a node yet.")
    var node: String?
    @Flag(help: "Stop the volume's apps during the import, then start them again.")
    var stop = false
    @Flag(name: .yes, help: "Replace the files without asking for confirmation.")
    var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    private static let unchanged = "the volume was not changed"

    func run() async throws {
        let given = try volume.required("volume")
        guard let source else {
            throw CLIError.usage(
                "no directory or tar file specified",
                hint: "run `hivemind volume import \(given) DIRECTORY\(scope.flag)`")
        }
        let (client, output) = try global.connect(scope)
        let terminal = output.terminal
        let path = source == "-" ? nil : terminal.absolutePath(source)
        var info = stat()
        let isDirectory = path.map { stat($0, &info) == 0 && info.st_mode & S_IFMT == S_IFDIR } ?? false
        if let path, !isDirectory { try TarFile.check(path, as: source) }
        let name = try await VolumeName.resolve(given, client, terminal)
        let before = try await VolumeName.view(name, client)?.value
        let home = before.flatMap { $0.lost == nil && !$0.node.isEmpty ? $0 : nil }
        if let lost = before?.lost { try terminal.confirm("\(lost.message.printable); replace it", yes: yes) }
        let pause = VolumePause(client: client, terminal: terminal, volume: name, stops: stop)
        var users: [ServiceLife.Part] = []
        if let home { users = try await prepare(home, pause, client) }

        var pump: FilePump?
        if let path, isDirectory { pump = try FilePump.reading("\(path)/.") }
        let (progress, faults) = (CopyProgress(output, "copied", total: nil), CopyFaults())
        let streams = SessionClient.Streams(
            input: path == nil ? terminal.readInput : nil, source: pump?.source ?? path, output: progress.take,
            errorOutput: faults.add)
        let request = VolumeRestoreRequest(from: VolumeRestoreRequest.input, node: node)
        let code: Int? = try await pause.without(users) { [stop] in
            let sessions = SessionClient(client: client)
            if home != nil { return try await sessions.run(.write, volume: name, stop: stop, streams) }
            return try await sessions.work(VolumeAPI.restore, on: name, request, streams)
        }
        _ = progress.end()
        // A file that cannot be read here cuts the stream off, and this error names it.
        do { try await pump?.finish() } catch let error as ArchiveError {
            if code != nil, error.number != EPIPE {
                let again = "stop the programs that write to the directory, and import it again"
                throw CLIError(.general, error.message, hint: code == 0 ? again : Self.unchanged)
            }
        }
        guard let code else { throw CLIError(.interrupted, "the import was interrupted", hint: Self.unchanged) }
        guard code == 0 else { throw faults.error(hint: Self.unchanged) }
        let after = try await client.call(VolumeAPI.get, name)
        try output.report(
            after, name: name, "imported `\(source.printable)` into volume `\(name)` on node `\(after.value.node)`")
        output.next("volume ls-files \(name)")
    }

    /// Checks that the files of a volume on a node may be replaced.
    /// - Returns: the apps to stop meanwhile.
    private func prepare(_ home: VolumeView, _ pause: VolumePause, _ client: Client) async throws -> [ServiceLife.Part]
    {
        if let node, node != home.node, try await client.call(NodeAPI.get, node).value.name != home.node {
            throw CLIError(
                .conflict, "volume `\(home.name)` is on node `\(home.node)`",
                hint: "remove --node, or move the volume first: hivemind volume move \(home.name) --to "
                    + "\(node.printable)\(scope.flag)")
        }
        let users = try await pause.usersToStop()
        if home.usedBytes ?? 1 > 0 {
            try pause.terminal.confirm("replace all files of volume `\(home.name)`", yes: yes)
        }
        return users
    }
}
