// SPDX-License-Identifier: Apache-2.0

/// Text on standard output that is drawn again and again: in place on a terminal, else one after the other.
package struct LiveTable {
    private let terminal: Terminal
    private var drawnLines = 0

    package init(terminal: Terminal) { self.terminal = terminal }

    /// Lines that the window has no room for are counted.
    /// - Parameter lines: with their colours, without their ends.
    package mutating func draw(_ lines: [String]) {
        guard terminal.isOutputTTY else {
            return terminal.write(Array((lines.joined(separator: "\n") + "\n").utf8))
        }
        var shown = lines
        let rows = max(3, (terminal.windowSize()?.rows ?? 24) - 1)
        if lines.count > rows { shown = lines.prefix(rows - 1) + ["and \(lines.count - rows + 1) more"] }
        // Long lines are cut by the terminal: wrapped ones would take more room than is counted here.
        var text = "\u{1B}[?7l" + (drawnLines > 0 ? "\u{1B}[\(min(drawnLines, rows))A" : "")
        for line in shown { text += "\r\(line)\u{1B}[K\n" }
        text += "\u{1B}[J\u{1B}[?7h"
        drawnLines = shown.count
        terminal.write(Array(text.utf8))
    }

    /// What stands there stays; the next one comes below.
    package mutating func leave() { drawnLines = 0 }
}
