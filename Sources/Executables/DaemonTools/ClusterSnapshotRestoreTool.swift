// SPDX-License-Identifier: Apache-2.0
internal import Console
internal import DaemonVerbs
internal import FoundationEssentials
internal import Model
internal import OfflineTools

extension ClusterSnapshotRestore: DaemonTool {
    func perform() async throws {
        let output = try options.result()
        let terminal = output.terminal
        let directory = options.directory(terminal)
        let path = terminal.absolutePath(file)
        let chosen = try choice.options(terminal)
        let report = try DaemonFault.translating {
            try Restoration.restore(file: path, dataDirectory: directory, options: chosen)
        }
        try report.show(output)
    }
}
