// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
internal import Synchronization

/// Holds back what a verb shows to a person until it has ended, and hands it to a pager when it is longer than the window.
package final class Pager: Sendable {
    /// They show something and end; none asks a question.
    private static let verbs: Set<String> = [
        "ls", "list", "ls-files", "ps", "info", "inspect", "status", "history", "diff", "logs", "timeline", "query",
        "why", "search", "matrix", "schema", "top",
    ]
    /// More than this goes to the terminal as it comes.
    private static let bytesMax = 64 << 20

    private struct Piece: Sendable {
        var isError: Bool
        var bytes: [UInt8]
    }

    private struct Held {
        var pieces: [Piece] = []
        var bytes = 0
        var isOver = false
    }

    private let command: String
    private let window: (columns: Int, rows: Int)
    private let terminal: Terminal
    private let held = Mutex(Held())

    /// Nil where nobody reads on a terminal, or no pager is wanted.
    init?(_ terminal: Terminal) {
        guard terminal.isOutputTTY, terminal.isInputTTY, terminal.environment("TERM") != "dumb",
            let window = terminal.windowSize(), window.rows > 0, window.columns > 0,
            let command = Self.command(terminal)
        else { return nil }
        self.command = command
        self.window = window
        self.terminal = terminal
    }

    /// Runs a verb, and pages what it shows if it is one for that.
    package static func around(_ verb: any ParsableCommand, _ run: () async throws -> Void) async throws {
        let terminal = Terminal.current
        guard terminal.isOutputTTY, isPaged(verb, terminal), let pager = Pager(terminal) else { return try await run() }
        var holding = terminal
        holding.write = { pager.take(Piece(isError: false, bytes: $0)) }
        holding.writeData = { pager.take(Piece(isError: false, bytes: $0)) }
        holding.writeError = { pager.take(Piece(isError: true, bytes: $0)) }
        defer { pager.end() }
        try await Terminal.$current.withValue(holding) { try await run() }
    }

    /// As `Terminal.print`.
    package static func print(_ text: String, on terminal: Terminal) {
        guard let pager = Pager(terminal) else { return terminal.print(text) }
        pager.take(Piece(isError: false, bytes: Array("\(text)\n".utf8)))
        pager.end()
    }

    // MARK: - Whether

    /// Set but empty, a variable says that there is none.
    private static func command(_ terminal: Terminal) -> String? {
        guard let chosen = terminal.environment("HIVEMIND_PAGER") ?? terminal.environment("PAGER") else {
            return ChildProgram.find("less", path: terminal.setting("PATH")) == nil ? nil : "less -FRX"
        }
        return chosen.allSatisfy(\.isWhitespace) || chosen == "cat" ? nil : chosen
    }

    static func isPaged(_ verb: any ParsableCommand, _ terminal: Terminal) -> Bool {
        let follows = Mirror(reflecting: verb).children.contains { child in
            child.label == "_follow" && (child.value as? Flag<Bool>)?.wrappedValue == true
        }
        // What is wrong with the format the verb says itself.
        guard verbs.contains(type(of: verb).configuration.commandName ?? ""), !follows,
            DryRun.group(WatchOption.self, of: verb)?.watch != true,
            let format = try? OutputFormat.chosen(DryRun.group(GlobalOptions.self, of: verb)?.output, terminal)
        else { return false }
        return !format.isForPrograms
    }

    /// Whether its beginning would be out of sight, with the prompt below it. A character counts as one column, a colour as none.
    private func isLong(_ pieces: [Piece]) -> Bool {
        var (rows, column, isInColor) = (0, 0, false)
        for piece in pieces where !piece.isError {
            for byte in piece.bytes {
                if byte == UInt8(ascii: "\n") {
                    (rows, column, isInColor) = (rows + 1, 0, false)
                } else if isInColor || byte == 0x1b {
                    isInColor = byte != UInt8(ascii: "m")
                } else if byte & 0xc0 != 0x80 {
                    if column == window.columns { (rows, column) = (rows + 1, 0) }
                    column += 1
                }
                if rows >= window.rows { return true }
            }
        }
        return false
    }

    // MARK: - Showing

    private func take(_ piece: Piece) {
        let due: [Piece] = held.withLock { held in
            // Remarks keep their place among the data; before any they need not wait.
            if held.isOver || (piece.isError && held.pieces.isEmpty) { return [piece] }
            held.pieces.append(piece)
            held.bytes += piece.bytes.count
            return held.bytes > Self.bytesMax ? Self.release(&held) : []
        }
        write(due)
    }

    private func end() {
        let pieces: [Piece] = held.withLock { Self.release(&$0) }
        guard isLong(pieces) else { return write(pieces) }
        let text: [UInt8] = pieces.filter { !$0.isError }.flatMap(\.bytes)
        if terminal.page(command, text) { return write(pieces.filter(\.isError)) }
        write(pieces)
        terminal.note(
            "note: cannot run the pager `\(command)`; set HIVEMIND_PAGER to another pager, or to an empty value "
                + "for none")
    }

    private static func release(_ held: inout Held) -> [Piece] {
        let pieces = held.pieces
        held = Held(isOver: true)
        return pieces
    }

    private func write(_ pieces: [Piece]) {
        for piece in pieces {
            if piece.isError { terminal.writeError(piece.bytes) } else { terminal.write(piece.bytes) }
        }
    }
}
