// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Glibc
internal import Programs

/// A program of this machine that shares the terminal.
package enum ChildProgram {
    /// - Parameter path: directories to look in, as `PATH` has them.
    /// - Returns: where it is, or nil.
    package static func find(_ name: String, path: String?) -> String? {
        (path ?? "/usr/local/bin:/usr/bin:/bin").split(separator: ":").lazy.map { "\($0)/\(name)" }
            .first { access($0, X_OK) == 0 }
    }

    /// Blocks until it ends. Its output goes to standard error, since ours is for data.
    /// - Returns: its exit code, or 128 and the signal that ended it.
    /// - Throws: `CLIError` when it cannot be run.
    package static func run(_ arguments: [String]) throws(CLIError) -> Int32 {
        do {
            return ProgramStart.wait(for: try ProgramStart.command(arguments, files: [1: .same(as: 2)]).begin())
        } catch {
            throw CLIError(.general, "cannot run `\(arguments[0])`: \(error)")
        }
    }
}
