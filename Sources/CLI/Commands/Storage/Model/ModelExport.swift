// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import Programs

struct ModelExport: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "export", abstract: "Copy an installed model's files to this or another machine.",
        discussion: """
            Writes a tar file, which `hivemind volume restore` can read. With --unpack,
            writes the files into a directory and replaces those with the same names. A
            directory [USER@]HOST:PATH is on another machine, which needs `ssh` and `tar`.
            """,
        examples: "model export qwen3-0-6b", "model export qwen3-0-6b - | ssh backup 'cat > qwen3.tar'",
        "model export qwen3-0-6b /mnt/backup/qwen3 --unpack", "model export qwen3-0-6b backup:/srv/qwen3 --unpack")

    @OptionGroup var model: NameArgument
    @Argument(help: "File or directory to write, or - for standard output (default: NAME.tar).", completion: .file())
    var path: String?
    @Flag(help: "Write the files into a directory (default: NAME).")
    var unpack: Bool = false
    @Flag(help: "Overwrite the tar file if it exists.")
    var force: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    private struct Exported: Encodable {
        var name: String
        var path: String
    }

    func run() async throws {
        let name: String = try model.required("model")
        let (client, output) = try global.connect(scope)
        let terminal: Terminal = output.terminal
        let path: String = self.path ?? (unpack ? name : "\(name).tar")
        guard path != "-" || !(unpack || terminal.isOutputTTY) else {
            throw CLIError.usage(
                unpack ? "cannot unpack to standard output" : "cannot write a tar stream to a terminal",
                hint: "specify a path")
        }
        // As in rsync and scp, a colon before the first slash marks another machine.
        let host: String? = unpack && path.prefix { $0 != "/" }.contains(":") ? String(path.prefix { $0 != ":" }) : nil
        if let host { _ = try SSHDestination(host) }
        let absolute: String = host == nil ? terminal.absolutePath(path) : path
        guard force || unpack || path == "-" || access(absolute, F_OK) != 0 else {
            throw CLIError(.conflict, "`\(absolute)` already exists", hint: "specify another file, or add --force")
        }
        let volumes: [WeightsVolumeView] = try await client.call(WeightsAPI.get, name).value.volumes
        guard let volume = volumes.first(where: { $0.phase == .ready })?.volume else {
            throw CLIError(
                .conflict, "model `\(name)` is not fully installed",
                hint: "run `hivemind model info \(name)\(scope.flag)` to see the progress")
        }
        guard path != "-" else {
            _ = try await VolumeBackup.copy(volume, path, client, terminal)
            return
        }
        try await terminal.wait(interrupted: "the export was interrupted", hint: "run it again") {
            if let host {
                try await Self.unpack(volume, on: host, into: path.dropFirst(host.count + 1), client)
            } else if unpack {
                try await Self.unpack(volume, into: absolute, client)
            } else {
                _ = try await VolumeBackup.copy(volume, path, client, terminal)
            }
        }
        try output.show(encoding: Exported(name: name, path: absolute), names: [name]) { _ in
            "model `\(name)` exported to `\(path)`\n"
        }
    }

    private static func unpack(_ volume: String, on host: String, into path: Substring, _ client: Client) async throws {
        // A relative path starts in the home directory, and must not look like an option.
        let relative: Substring = path == "~" || path.hasPrefix("~/") ? path.dropFirst(2) : path
        let directory: String = (path.hasPrefix("/") ? String(path) : "./\(relative)").singleQuoted
        let pipe: ProgramPipe = try ProgramPipe()
        let script: String = "mkdir -p \(directory) && tar -x -o --strip-components=1 -f - -C \(directory)"
        let words: [String] = ["ssh", "-T", "--", host, script]
        let pid: Int32
        do { pid = try ProgramStart.command(words, files: [0: .open(pipe.reader), 1: .nothing]).begin() } catch {
            throw CLIError(.general, "cannot run `ssh`: \(error)", hint: "install OpenSSH: apt install openssh-client")
        }
        pipe.closeReader()
        let previous = signal(SIGPIPE, SIG_IGN)
        defer { signal(SIGPIPE, previous) }
        let hint: String = "the directory may have only some of the files"
        let failed: CLIError = CLIError(.general, "cannot unpack the model on `\(host)`", hint: hint)
        let (faults, writer): (CopyFaults, Int32) = (CopyFaults(), pipe.writer)
        let send: @Sendable ([UInt8]) throws -> Void = { bytes in
            guard writeAll(bytes, to: writer) else { throw failed }
        }
        var failure: (any Error)?
        do {
            let code: Int = try await SessionClient(client: client).run(
                .read, volume: volume, SessionClient.Streams(output: send, errorOutput: faults.add))
            if code != 0 { failure = faults.error(hint: hint) }
        } catch {
            failure = error
            kill(pid, SIGTERM)
        }
        pipe.closeWriter()
        let status: Int32 = ProgramStart.wait(for: pid)
        if let failure { throw failure }
        guard status == 0 else { throw failed }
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
