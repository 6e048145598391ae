// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BackupFormat
internal import Console
internal import Model

/// Checks a backup while it arrives.
struct ArrivingBackup {
    private var check = BackupCheck()

    mutating func take(_ bytes: [UInt8]) { check.take(bytes) }

    /// - Parameter file: where it was written to.
    /// - Throws: `CLIError` when not all of it came, or not as it was sent.
    func finish(file: String) throws -> BackupReport {
        do {
            // The daemon may be newer than this client.
            return BackupReport(try check.finish("the downloaded backup", acceptsAnySchema: true), file: file)
        } catch let problem as Problem {
            throw CLIError.local(problem)
        }
    }
}
