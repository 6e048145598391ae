// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Glibc

/// `hivemindd`, which is installed in the same directory as `hivemind`.
package enum DaemonProgram {
    /// - Throws: `notFound` if only the client is installed.
    package static func path() throws(CLIError) -> String {
        let own = try OwnProgram.path()
        let path = own.prefix(upTo: own.lastIndex(of: "/") ?? own.startIndex) + "/hivemindd"
        guard access(String(path), F_OK) == 0 else {
            throw CLIError(
                .notFound, "this command needs the daemon program, and `\(path)` does not exist",
                hint: "install the full hivemind package; the client package does not contain hivemindd")
        }
        return String(path)
    }

    /// Replaces this process with `hivemindd`. The pid, the environment and the standard streams stay the same.
    package static func exec(_ arguments: [String]) throws(CLIError) -> Never {
        let path = try path()
        let number = OwnProgram.replace(with: [path] + arguments)
        throw CLIError(
            number == EACCES ? .permission : .general, "cannot run `\(path)`: \(errorText(number))",
            hint: "check the file's permissions, or reinstall the hivemind package")
    }
}
