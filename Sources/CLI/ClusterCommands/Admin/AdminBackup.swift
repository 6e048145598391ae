// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Glibc
internal import Model

struct AdminBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Write everything the cluster is into one file.",
        discussion: """
            Through any node, while the cluster runs. The file holds apps, configs, volumes
            (not what is in them), tokens (hashed) and the cluster's authority (its key is
            sealed: the recovery code opens it). Configs are in it as they are: keep it as
            a secret, readable by its owner only. Without a leader, --consistency local
            takes what the node that answers has.

            Examples:
              hivemind admin backup /backup/cluster.backup
              hivemind admin backup - | ssh vault 'cat > cluster.backup'
            """)

    @Argument(help: "File to write, - for standard output.", completion: .file())
    var file: String
    @Flag(help: "Replace the file when it is there.")
    var force = false
    @OptionGroup var read: ReadOption
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let terminal = output.terminal
        if file == "-" {
            guard !terminal.isOutputTTY else {
                throw CLIError.usage("a backup is not text for a terminal", hint: "name a file, or pipe it on")
            }
            var arriving = ArrivingBackup()
            try await fetch { piece in
                arriving.take(piece)
                terminal.write(piece)
            }
            let report = try arriving.finish(file: file)
            return output.note("a backup of cluster `\(report.clusterId)` at entry \(report.index)")
        }
        let path = terminal.absolutePath(file)
        guard force || access(path, F_OK) != 0 else {
            throw CLIError(.conflict, "`\(path)` is there already", hint: "name another file, or add --force")
        }
        guard let report = try await terminal.untilInterrupted({ try await save(to: path) }) else {
            throw CLIError(.interrupted, "the backup was interrupted", hint: "run it again")
        }
        try report.show(output)
        // `admin restore` takes no --socket and no --context.
        Output(format: output.format, terminal: terminal).next("admin restore \(path) --dry-run")
    }

    private func save(to path: String) async throws -> BackupReport {
        var arriving = ArrivingBackup()
        let target = try NewFile(path, fault: Self.fault)
        do {
            try await fetch { piece in
                arriving.take(piece)
                try target.write(piece)
            }
            let report = try arriving.finish(file: path)
            try target.finish()
            return report
        } catch {
            target.discard()
            throw error
        }
    }

    private static func fault(_ verb: String, _ path: String, _ number: Int32) -> CLIError {
        CLIError(
            .general, "cannot \(verb) `\(path)`: \(String(cString: strerror(number)))",
            hint: "check the directory, its rights and its free space")
    }

    private func fetch(_ each: ([UInt8]) throws -> Void) async throws {
        try await global.client().pieces(
            SnapshotAPI.backup, query: [("consistency", read.consistency?.rawValue)], timeout: .seconds(24 * 3_600),
            // The daemon copies its state before the first byte, which can take minutes on a slow disk.
            silence: .seconds(300), each: each)
    }
}
