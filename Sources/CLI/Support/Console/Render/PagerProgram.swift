// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// A pager, as a command of the shell that has the terminal until it ends.
enum PagerProgram {
    /// Blocks until the reader has left it, which may be before it has taken all.
    /// - Returns: false when it cannot be run.
    static func show(_ text: [UInt8], with command: String) -> Bool {
        // The shell outlasts Ctrl-C, and a plain `less` shows colours.
        let script = "trap : INT QUIT; export LESS=\"${LESS-FRX}\"; \(command)"
        guard let pipe = try? ProgramPipe(),
            let child = try? ProgramStart.command(["/bin/sh", "-c", script, "sh"], files: [0: .open(pipe.reader)])
                .begin()
        else { return false }
        pipe.closeReader()
        // Keys that interrupt are the pager's meanwhile.
        let numbers = [SIGINT, SIGQUIT, SIGPIPE]
        let before = numbers.map { signal($0, SIG_IGN) }
        defer { for (number, handler) in zip(numbers, before) { signal(number, handler) } }
        pipe.send(text)
        // What the shell says of a command that it cannot run or find.
        let code = ProgramStart.wait(for: child)
        return code != 126 && code != 127
    }
}
