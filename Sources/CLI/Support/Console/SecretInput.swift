// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Reads from the terminal without echo.
enum SecretInput {
    private static let controlC: UInt8 = 3

    /// Reads one line, or all lines until Ctrl-D. Returns nil after Ctrl-C, or after Ctrl-D without any text.
    static func read(isMultiline: Bool) -> String? {
        var before = termios()
        guard tcgetattr(STDIN_FILENO, &before) == 0 else { return nil }
        var silent = before
        // As a signal, Ctrl-C would leave the terminal without echo. It ends the line instead.
        silent.c_lflag &= ~tcflag_t(ECHO | ISIG)
        withUnsafeMutableBytes(of: &silent.c_cc) { $0[Int(VEOL)] = controlC }
        silent.c_lflag |= tcflag_t(ECHONL)
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent)
        defer { tcsetattr(STDIN_FILENO, TCSAFLUSH, &before) }
        var text: [UInt8] = []
        while true {
            var byte: UInt8 = 0
            let count = Glibc.read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            if count < 0 || byte == controlC || (count == 0 && text.isEmpty) { return nil }
            if count == 0 || (byte == UInt8(ascii: "\n") && !isMultiline) { break }
            text.append(byte)
        }
        return String(decoding: text, as: UTF8.self)
    }
}
