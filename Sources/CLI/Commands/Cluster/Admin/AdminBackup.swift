// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model

struct ClusterBackupExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "export", abstract: "Back up the cluster state to a file.",
        discussion: """
            Works through any node while the cluster is running. The file contains apps,
            configs, volume definitions (not their data), hashed tokens and the cluster's
            certificate authority (CA). The CA key is encrypted with the recovery code.
            Configs are not encrypted, so keep the file private and readable only by its
            owner.

            If the cluster has no leader, use --consistency local to back up the state of
            the connected node.
            """,
        examples: "cluster backup export /backup/cluster.backup",
        "cluster backup export - | ssh vault 'cat > cluster.backup'")

    @OptionGroup var export: StateExport

    func run() async throws { try await export.run() }
}

/// The counterpart of `admin restore`.
struct AdminBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "backup", abstract: "Same as `cluster backup export`.",
        example: "cluster backup export /backup/cluster.backup")

    @OptionGroup var export: StateExport

    func run() async throws { try await export.run() }
}

struct StateExport: ParsableArguments {
    @Argument(help: "File to write, or - for standard output.", completion: .file())
    var file: String
    @Flag(help: "Overwrite the file if it exists.")
    var force = false
    @OptionGroup(title: "") var read: ReadOption
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let terminal = output.terminal
        if file == "-" {
            guard !terminal.isOutputTTY else {
                throw CLIError.usage(
                    "cannot write a backup to a terminal", hint: "specify a file, or redirect the output")
            }
            var arriving = ArrivingBackup()
            try await fetch { piece in
                arriving.take(piece)
                terminal.write(piece)
            }
            let report = try arriving.finish(file: file)
            return output.note("backed up cluster `\(report.clusterId)` at Raft index \(report.index)")
        }
        let path = terminal.absolutePath(file)
        guard force || access(path, F_OK) != 0 else { throw CLIError.fileExists(path) }
        let report = try await terminal.wait(interrupted: "the backup was interrupted", hint: "run the command again") {
            try await save(to: path)
        }
        try report.show(output)
        // `admin restore` takes no --socket and no --context.
        Output(format: output.format, terminal: terminal).next("admin restore \(path) --dry-run")
    }

    private func save(to path: String) async throws -> BackupReport {
        var arriving = ArrivingBackup()
        let fault = NewFile.fault(hint: "check that the directory exists, is writable and has free space")
        let target = try NewFile(path, fault: fault)
        defer { target.discard() }
        try await fetch { piece in
            arriving.take(piece)
            try target.write(piece)
        }
        let report = try arriving.finish(file: path)
        try target.finish()
        return report
    }

    private func fetch(_ each: ([UInt8]) throws -> Void) async throws {
        try await global.client().pieces(
            SnapshotAPI.backup, query: [("consistency", read.consistency?.rawValue)], timeout: .seconds(24 * 3_600),
            // The daemon copies its state before the first byte, which can take minutes on a slow disk.
            silence: .seconds(300), each: each)
    }
}
