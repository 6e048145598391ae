// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Glibc

enum StandardOutput {
    /// - Throws: `CLIError` for a full disk and its like; a reader that went away ends the process.
    static func write(_ bytes: [UInt8]) throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                throw CLIError(
                    .general, "cannot write to standard output: \(String(cString: strerror(errno)))",
                    hint: "the output is incomplete")
            }
            rest = rest.dropFirst(count)
        }
    }
}
