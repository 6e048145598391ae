// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A program of this machine that shares the terminal.
enum ChildProgram {
    /// - Parameter path: directories to look in, as `PATH` has them.
    /// - Returns: where it is, or nil.
    static func find(_ name: String, path: String?) -> String? {
        (path ?? "/usr/local/bin:/usr/bin:/bin").split(separator: ":").lazy.map { "\($0)/\(name)" }
            .first { access($0, X_OK) == 0 }
    }

    /// Blocks until it ends. Its output goes to standard error, since ours is for data.
    /// - Returns: its exit code, or 128 and the signal that ended it.
    /// - Throws: `CLIError` when it cannot be run.
    static func run(_ arguments: [String]) throws(CLIError) -> Int32 {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, 2, 1)
        let words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var child: pid_t = 0
        let result = posix_spawnp(&child, arguments[0], &actions, nil, words, environ)
        guard result == 0 else {
            throw CLIError(.general, "cannot run `\(arguments[0])`: \(String(cString: strerror(result)))")
        }
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0, errno == EINTR {}
        let signal = status & 0x7f
        return signal == 0 ? (status >> 8) & 0xff : 128 + signal
    }
}
