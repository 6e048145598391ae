// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Glibc
internal import Programs

enum StandardOutput {
    /// - Throws: `CLIError` for a full disk and its like; a reader that went away ends the process.
    static func write(_ bytes: [UInt8]) throws {
        guard writeAll(bytes, to: STDOUT_FILENO) else {
            throw CLIError(
                .general, "cannot write to standard output: \(errorText(errno))",
                hint: "the output is incomplete")
        }
    }
}
