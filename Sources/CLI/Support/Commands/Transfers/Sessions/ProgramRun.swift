// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
package import Console
package import Model

/// Connects this terminal, or the pipes in its place, with a program in a container.
package struct ProgramRun: Sendable {
    package let client: Client
    package let terminal: Terminal
    /// Keys or standard input go to the program.
    let isInteractive: Bool
    /// It has a terminal of its own.
    package let hasTerminal: Bool

    /// - Parameter wantsTerminal: asked for by `-t`. Without one on this side the program gets none, as in scripts.
    package init(client: Client, terminal: Terminal, isInteractive: Bool, wantsTerminal: Bool) {
        self.client = client
        self.terminal = terminal
        self.isInteractive = isInteractive
        hasTerminal = wantsTerminal && terminal.isInputTTY
        if wantsTerminal, !hasTerminal {
            terminal.note("note: standard input is not a terminal, so no TTY is allocated")
        }
    }

    package var size: TerminalSize? { hasTerminal ? terminal.terminalSize() : nil }

    /// Of the terminal here, which the program's is like.
    package var environment: [String: String] {
        hasTerminal ? ["TERM": terminal.setting("TERM") ?? "xterm"] : [:]
    }

    /// Until its end, or until nobody waits for that any more, which ends it.
    /// - Returns: its exit code.
    package func run(_ purpose: SessionPurpose, in task: TaskID) async throws -> Int {
        let signals = ProgramSignals(terminal)
        signals.begin()
        let code = try await signals.whileWaiting { try await connect(purpose, in: task, signals) }
        guard let code else { throw CLIError(.interrupted, "the command was terminated") }
        return code
    }

    /// - Parameter removesApp: should this end before the program does, its app goes.
    /// - Returns: its exit code.
    package func connect(
        _ purpose: SessionPurpose, in task: TaskID, _ signals: ProgramSignals, removesApp: Bool = false
    ) async throws -> Int {
        let restore = hasTerminal ? terminal.makeRaw() : {}
        defer { restore() }
        var streams = SessionClient.Streams(output: terminal.write, errorOutput: terminal.writeError)
        if isInteractive { streams.input = terminal.readInput }
        if hasTerminal { streams.sizes = terminal.terminalSizes() }
        streams.signals = signals.passedOn
        return try await SessionClient(client: client).run(purpose, in: task, removesApp: removesApp, streams)
    }
}

extension Int {
    /// As the exit code of this program.
    package func asExitCode() throws {
        if self != 0 { throw ExitCode(Int32(truncatingIfNeeded: self)) }
    }
}
