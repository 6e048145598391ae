// SPDX-License-Identifier: Apache-2.0
internal import BackupFormat
internal import Console
internal import DaemonVerbs
internal import FoundationEssentials
internal import Model
internal import OfflineTools

extension AdminRestore: DaemonTool {
    func perform() async throws {
        let output = try options.result()
        let terminal = output.terminal
        let directory = options.directory(terminal)
        let path = terminal.absolutePath(file)
        if dryRun {
            let found = try DaemonFault.translating { try Restoration.inspect(backup: path) }
            return try BackupReport(found, file: path).show(output)
        }
        var chosen = try choice.options(terminal)
        if chosen.recoveryCode == nil, !chosen.newAuthority, terminal.isInputTTY, terminal.isErrorTTY {
            let typed = try terminal.promptForSecret("recovery code (leave empty if the cluster was never initialized)")
            chosen.recoveryCode = typed.isEmpty ? nil : typed
        }
        let wanted = chosen
        let report = try DaemonFault.translating {
            try Restoration.restore(backup: path, dataDirectory: directory, options: wanted)
        }
        try report.show(output)
    }
}

extension RestorationReport {
    func show(_ output: Output) throws {
        try output.show(encoding: self, names: [clusterId]) { style in
            var block = Block()
            block.add("cluster", clusterId)
            block.add("node", node)
            block.add("directory", directory)
            block.add("snapshot", "\(snapshot), created \(createdAt)")
            block.add("entry", "\(snapshotIndex) of term \(snapshotTerm)")
            block.add("index", index)
            if let address { block.add("address", address) }
            if let recoveryCode { block.add("recovery code", recoveryCode, .strong) }
            return block.rendered(style)
        }
        if recoveryCode != nil { output.note("the recovery code is shown only once: store it with your backups") }
        output.note(
            "volumes whose data is not in \(directory)/volumes when the daemon starts are lost until you restore them")
        output.next("daemon --data-dir \(directory)")
    }
}
