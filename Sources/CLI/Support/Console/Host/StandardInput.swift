// SPDX-License-Identifier: Apache-2.0
internal import Glibc
package import Model
internal import Programs

/// Standard input as bytes, and the terminal behind it.
package enum StandardInput {
    private static let chunkBytes = 256 << 10

    /// What comes next; empty at the end. Waits on a thread of its own.
    /// - Parameter failed: gets the `errno` if the input ends because of an error.
    package static func next(of descriptor: Int32 = STDIN_FILENO, failed: (@Sendable (Int32) -> Void)? = nil) async
        -> [UInt8]
    {
        await withCheckedContinuation { continuation in
            let status = PlainThread.start {
                var count = 0
                let bytes = [UInt8](unsafeUninitializedCapacity: chunkBytes) { buffer, initialized in
                    repeat {
                        count = read(descriptor, buffer.baseAddress, buffer.count)
                    } while count < 0 && errno == EINTR
                    if count < 0 { failed?(errno) }
                    initialized = max(0, count)
                }
                continuation.resume(returning: bytes)
            }
            guard status != 0 else { return }
            failed?(status)
            continuation.resume(returning: [])
        }
    }

    /// Hands every key on as it is pressed, Ctrl-C among them.
    /// - Returns: what makes the terminal as it was.
    package static func makeRaw() -> @Sendable () -> Void { change { cfmakeraw(&$0) } }

    /// The same without showing them, while signals and output stay as they are. Ctrl-Q is a key like any other.
    /// - Returns: what makes the terminal as it was.
    package static func makeQuiet() -> @Sendable () -> Void {
        change {
            $0.c_lflag &= ~tcflag_t(ICANON | ECHO)
            $0.c_iflag &= ~tcflag_t(IXON)
        }
    }

    private static func change(_ edit: (inout termios) -> Void) -> @Sendable () -> Void {
        var before = termios()
        guard tcgetattr(STDIN_FILENO, &before) == 0 else { return {} }
        var raw = before
        edit(&raw)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &raw)
        let saved = before
        return {
            var saved = saved
            tcsetattr(STDIN_FILENO, TCSADRAIN, &saved)
        }
    }

    package static func size() -> TerminalSize {
        var size = winsize()
        for descriptor in [STDIN_FILENO, STDOUT_FILENO]
        where ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 {
            return TerminalSize(columns: Int(size.ws_col), rows: Int(size.ws_row))
        }
        return TerminalSize(columns: 80, rows: 24)
    }
}
