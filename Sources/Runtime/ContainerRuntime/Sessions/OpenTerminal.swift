// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Programs

/// Named pipes to the terminal of a container that goes on while nobody is there. The log writer holds its input open and
/// shows what comes from it to whoever reads, so it outlives the daemon like its container.
enum OpenTerminal {
    /// Of both pipes, without `.in` and `.out`: as the log writer takes it.
    static func path(in directory: String) -> String { "\(directory)/terminal" }

    /// - Returns: path of the input, for containerd.
    static func make(in directory: String) throws(RuntimeError) -> String {
        let path = path(in: directory)
        for end in [".in", ".out"] {
            unlink(path + end)
            guard mkfifo(path + end, 0o600) == 0 else { throw TaskFiles.failure("create", path + end) }
        }
        return path + ".in"
    }

    /// Nil for a container without.
    /// - Throws: when somebody is there already: each would get a part of the output.
    static func open(in directory: String) throws(RuntimeError) -> PipeSession.Ends? {
        let path = path(in: directory)
        // Both ways: it has no end while nothing is written.
        let output = Glibc.open(path + ".out", O_RDWR | O_NONBLOCK | O_CLOEXEC)
        guard output >= 0 else { return nil }
        guard FileLock.acquire(output, within: .zero) else {
            close(output)
            throw Consoles.taken
        }
        return PipeSession.Ends(
            input: Glibc.open(path + ".in", O_RDWR | O_NONBLOCK | O_CLOEXEC), output: output)
    }
}
