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
        let report = try restoring(terminal) { options in
            try Restoration.restore(file: path, dataDirectory: directory, options: options)
        }
        try report.show(output)
    }

    private func restoring(
        _ terminal: Terminal, _ body: (RestorationOptions) throws -> RestorationReport
    ) throws -> RestorationReport {
        let options = try choice.options(terminal)
        return try DaemonFault.translating { try body(options) }
    }
}
