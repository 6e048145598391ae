// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Console
internal import Glibc

/// Writes a report, an export or a dump to standard output, or to a file that appears only once it is complete.
package enum ExportFile {
    package typealias Write = @Sendable ([UInt8]) throws -> Void

    /// - Parameter file: nil or `-` for standard output.
    package static func write(
        to file: String?, _ terminal: Terminal, _ produce: @escaping @Sendable (@escaping Write) async throws -> Void
    ) async throws {
        guard let file, file != "-" else { return try await produce { try terminal.writeData($0) } }
        let path: String = terminal.absolutePath(file)
        var status: stat = stat()
        // Renaming over a device such as /dev/null would replace it.
        guard lstat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
            throw CLIError.usage("`\(path)` is not a regular file", hint: "specify a file, or - for standard output")
        }
        try await terminal.wait(interrupted: "`\(path)` was not written", hint: "run the command again") {
            let target = try NewFile(path) { _, _, number in
                CLIError(
                    .general, "cannot write `\(path)`: \(errorText(number))", hint: "check the path")
            }
            defer { target.discard() }
            try await produce { try target.write($0) }
            try target.finish()
        }
    }
}

extension CLIError {
    /// The error of a verb that overwrites a file only with `--force`.
    package static func fileExists(_ path: String) -> Self {
        Self(.conflict, "`\(path)` already exists", hint: "specify another file, or add --force to overwrite it")
    }
}
