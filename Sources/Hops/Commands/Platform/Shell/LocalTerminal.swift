// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// The terminal of this process.
enum LocalTerminal {
    /// With a redirected output, a remote terminal would change line ends and mix in standard error.
    static var isInteractive: Bool { isatty(0) == 1 && isatty(1) == 1 }

    static var size: TerminalSize {
        var size = winsize()
        _ = ioctl(1, UInt(TIOCGWINSZ), &size)
        return TerminalSize(columns: Int(size.ws_col), rows: Int(size.ws_row))
    }

    /// Passes all keys through, Ctrl-C too.
    /// - Returns: a function that restores the settings.
    static func makeRaw() -> () -> Void {
        var saved = termios()
        guard tcgetattr(0, &saved) == 0 else { return {} }
        var raw = saved
        cfmakeraw(&raw)
        tcsetattr(0, TCSANOW, &raw)
        return { tcsetattr(0, TCSADRAIN, &saved) }
    }
}
