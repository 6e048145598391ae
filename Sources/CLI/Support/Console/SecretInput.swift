// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Reads from the terminal without echo.
enum SecretInput {
    /// Text that follows Enter within this time was pasted with it.
    private static let pasteMilliseconds: Int32 = 50

    /// Reads until Enter, or until Ctrl-D if `isMultiline`. Returns nil after Ctrl-C, or after Ctrl-D without any text.
    /// Pasted lines are read too, so that they do not reach the shell.
    static func read(isMultiline: Bool) -> String? {
        var before = termios()
        guard tcgetattr(STDIN_FILENO, &before) == 0 else { return nil }
        var silent = before
        // As a signal, Ctrl-C would leave the echo off. The kernel's line editing would cut a line at 4,095 bytes.
        silent.c_lflag &= ~tcflag_t(ECHO | ISIG | ICANON)
        withUnsafeMutableBytes(of: &silent.c_cc) { $0[Int(VMIN)] = 1 }
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent)
        defer { tcsetattr(STDIN_FILENO, TCSAFLUSH, &before) }

        var text: [UInt8] = []
        var isEntered = false
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        while !isEntered || poll(&input, 1, pasteMilliseconds) > 0 {
            var byte: UInt8 = 0
            let count = Glibc.read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            guard count == 1, byte != control("C") else { return nil }
            switch byte {
            case control("D"):
                if text.isEmpty { return nil }
                isEntered = true
            case control("U"):
                while let last = text.last, last != control("J") { text.removeLast() }
            case control("W"):
                while text.last == UInt8(ascii: " ") { text.removeLast() }
                while let last = text.last, last > UInt8(ascii: " ") { text.removeLast() }
            case control("H"), control("?"):
                while let last = text.popLast(), UTF8.isContinuation(last) {}
            default:
                text.append(byte)
                if byte == control("J"), !isMultiline { isEntered = true }
            }
        }
        while text.last == control("J") { text.removeLast() }
        return String(decoding: text, as: UTF8.self)
    }

    /// The byte of Ctrl and a key. J is Enter, and H and ? are Backspace.
    private static func control(_ key: Unicode.Scalar) -> UInt8 { UInt8(ascii: key) ^ 0x40 }
}
