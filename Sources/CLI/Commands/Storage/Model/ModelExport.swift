// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model

struct ModelExport: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export", abstract: "Copy an installed model's files to this machine.",
        discussion: """
            Writes a tar file, which `hivemind volume restore` can read. With --unpack,
            writes the files into a directory and replaces those with the same names.

            Examples:
              hivemind model export qwen3-0-6b
              hivemind model export qwen3-0-6b - | ssh backup 'cat > qwen3.tar'
              hivemind model export qwen3-0-6b /mnt/backup/qwen3 --unpack
            """)

    @OptionGroup var model: NameArgument
    @Argument(help: "File or directory to write, or - for standard output (default: NAME.tar).", completion: .file())
    var path: String?
    @Flag(help: "Write the files into a directory (default: NAME).")
    var unpack: Bool = false
    @Flag(help: "Overwrite the tar file if it exists.")
    var force: Bool = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    private struct Exported: Encodable {
        var name: String
        var path: String
    }

    func run() async throws {
        let name: String = try model.required("model")
        let output: Output = try global.result(namespace: scope.namespace)
        let client: Client = global.client(namespace: scope.namespace)
        let terminal: Terminal = output.terminal
        let path: String = self.path ?? (unpack ? name : "\(name).tar")
        guard path != "-" || !(unpack || terminal.isOutputTTY) else {
            throw CLIError.usage(
                unpack ? "cannot unpack to standard output" : "cannot write a tar stream to a terminal",
                hint: "specify a path")
        }
        let absolute: String = terminal.absolutePath(path)
        guard force || unpack || path == "-" || access(absolute, F_OK) != 0 else {
            throw CLIError(.conflict, "`\(absolute)` already exists", hint: "specify another file, or add --force")
        }
        let volumes: [WeightsVolumeView] = try await client.call(WeightsAPI.get, name).value.volumes
        guard let volume = volumes.first(where: { $0.phase == .ready })?.volume else {
            throw CLIError(
                .conflict, "model `\(name)` is not fully installed",
                hint: "run `hivemind model info \(name)` to see the progress")
        }
        guard path != "-" else {
            _ = try await VolumeBackup.copy(volume, path, client, terminal)
            return
        }
        let isDone: Bool? = try await terminal.untilInterrupted {
            if unpack {
                try await Self.unpack(volume, into: absolute, client)
            } else {
                _ = try await VolumeBackup.copy(volume, path, client, terminal)
            }
            return true
        }
        guard isDone != nil else { throw CLIError(.interrupted, "the export was interrupted", hint: "run it again") }
        try output.show(json: Array(try JSON.encode(Exported(name: name, path: absolute))), names: [name]) { _ in
            "model `\(name)` exported to `\(path)`\n"
        }
    }

    private static func unpack(_ volume: String, into directory: String, _ client: Client) async throws {
        let faults: CopyFaults = CopyFaults()
        do {
            let pump: FilePump = try FilePump.writing(directory, TarReader.Options(isContent: true, keepsOwner: false))
            do {
                let code: Int = try await SessionClient(client: client).run(
                    .read, volume: volume,
                    SessionClient.Streams(output: { try pump.write($0) }, errorOutput: faults.add))
                guard code == 0 else { throw faults.error(hint: "the directory may have only some of the files") }
            } catch {
                // The pump removes the incomplete file when its stream ends early, and reports that as an error.
                try? await pump.finish()
                throw error
            }
            try await pump.finish()
        } catch let error as ArchiveError { throw CLIError(.general, error.message) }
    }
}
