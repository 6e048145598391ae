// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A pager, as a command of the shell that has the terminal until it ends.
enum PagerProgram {
    /// Blocks until the reader has left it, which may be before it has taken all.
    /// - Returns: false when it cannot be run.
    static func show(_ text: [UInt8], with command: String) -> Bool {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return false }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let started = start(command, reading: ends[0])
        close(ends[0])
        guard let child = started else {
            close(ends[1])
            return false
        }
        // Keys that interrupt are the pager's meanwhile.
        let numbers = [SIGINT, SIGQUIT, SIGPIPE]
        let before = numbers.map { signal($0, SIG_IGN) }
        defer { for (number, handler) in zip(numbers, before) { signal(number, handler) } }
        var rest = text[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(ends[1], $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            rest = rest.dropFirst(count)
        }
        close(ends[1])
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0, errno == EINTR {}
        // What the shell says of a command that it cannot run or find.
        let code = (status >> 8) & 0xff
        return code != 126 && code != 127
    }

    private static func start(_ command: String, reading input: Int32) -> pid_t? {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO)
        // This thread may have signals blocked.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
        // The shell outlasts Ctrl-C, and a plain `less` shows colours.
        let script = "trap : INT QUIT; export LESS=\"${LESS-FRX}\"; \(command)"
        let arguments: [String] = ["sh", "-c", script]
        let words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var child: pid_t = 0
        return posix_spawn(&child, "/bin/sh", &actions, &attributes, words, environ) == 0 ? child : nil
    }
}
