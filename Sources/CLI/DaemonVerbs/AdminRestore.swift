// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon
internal import FoundationEssentials
internal import Model

struct AdminRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Make a cluster out of a backup, in an empty data directory.",
        discussion: """
            For the day on which all machines are lost. Works without a daemon, on one
            machine, which becomes the only member; every byte of the file is checked
            first. Apps, volumes, configs and tokens are as they were; the other nodes of
            the old cluster are down, their tasks run here until other machines join with a
            new token. The recovery code opens the cluster's authority, so that contexts go
            on. Interrupted, run it again.

            Examples:
              hivemind admin restore cluster.backup --dry-run
              sudo hivemind admin restore cluster.backup --node alpha --recovery-code-file code.txt
            """)

    @Argument(help: "What `admin backup` wrote.", completion: .file())
    var file: String
    @Flag(help: "Check the file, show what is in it and change nothing.")
    var dryRun = false
    @OptionGroup var choice: RestoreOptions
    @OptionGroup(title: "Common") var options: OfflineOptions

    func run() async throws {
        let output = try options.result()
        let terminal = output.terminal
        let directory = options.directory(terminal)
        let path = terminal.absolutePath(file)
        if dryRun {
            let found = try Offline.run { try Restoration.inspect(backup: path) }
            return try BackupReport(found, file: path).show(output)
        }
        var chosen = try choice.options(terminal)
        if chosen.recoveryCode == nil, !chosen.newAuthority, terminal.isInputTTY, terminal.isErrorTTY {
            terminal.writeError(Array("recovery code (empty when the cluster was never initialized): ".utf8))
            let typed = terminal.readSecret() ?? ""
            chosen.recoveryCode = typed.isEmpty ? nil : typed
        }
        let wanted = chosen
        let report = try Offline.run {
            try Restoration.restore(backup: path, dataDirectory: directory, options: wanted)
        }
        try report.show(output)
    }
}

extension RestorationReport {
    func show(_ output: Output) throws {
        try output.show(json: Array(try JSON.encode(self)), names: [clusterId]) { style in
            var block = Block()
            block.add("cluster", clusterId)
            block.add("node", node)
            block.add("directory", directory)
            block.add("snapshot", "\(snapshot) of \(createdAt)")
            block.add("entry", "\(snapshotIndex) of term \(snapshotTerm)")
            block.add("index", index)
            if let address { block.add("address", address) }
            if let recoveryCode { block.add("recovery code", recoveryCode, .strong) }
            return block.rendered(style)
        }
        if recoveryCode != nil { output.note("the recovery code is shown this once: keep it with the backups") }
        output.next("daemon --data-dir \(directory)")
    }
}
