// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
package import Model

/// A look at the first process of a container, from now on: what it writes, what it is told, and how it ends.
package struct Attachment: Sendable {
    package let client: Client
    package let terminal: Terminal
    package let task: TaskView
    /// Signals go to the process and not to this program.
    let passesSignals: Bool

    package init(client: Client, terminal: Terminal, task: TaskView, passesSignals: Bool) {
        self.client = client
        self.terminal = terminal
        self.task = task
        self.passesSignals = passesSignals
    }

    private static let interval = Duration.milliseconds(500)
    /// For the last lines of a container that has ended.
    private static let lastWords = Duration.milliseconds(700)

    // MARK: - With an input

    /// - Parameter readsInput: false leaves the input alone.
    /// - Returns: its exit code; nil for whoever has left before its end.
    package func talk(_ mode: AttachMode, readsInput: Bool) async throws -> Int? {
        let input = DetachableInput(terminal.readInput)
        let isTerminal = mode.hasTerminal && terminal.isInputTTY && readsInput
        let restore = isTerminal ? terminal.makeRaw() : {}
        defer { restore() }
        var streams = SessionClient.Streams(output: terminal.write, errorOutput: terminal.writeError)
        if readsInput { streams.input = { await input.next() } }
        if isTerminal { streams.sizes = terminal.terminalSizes() }
        let prepared = streams
        return try await input.whileStaying { [client, task] in
            try await self.passingSignals {
                try await SessionClient(client: client).run(.join, in: task.id, prepared)
            }
        }
    }

    // MARK: - With its log

    /// - Returns: its exit code, where it is known; nil for whoever has left before its end.
    package func watch() async throws -> Int?? {
        let input = DetachableInput(terminal.readInput)
        let restore = terminal.isInputTTY ? terminal.makeQuiet() : {}
        defer { restore() }
        let keys = terminal.isInputTTY ? Task { while !(await input.next().isEmpty) {} } : nil
        defer { keys?.cancel() }
        return try await input.whileStaying { try await self.passingSignals { try await self.followed() } }
    }

    /// Lines until the container has ended.
    private func followed() async throws -> Int? {
        try await withThrowingTaskGroup(of: Int??.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                var lines = TaskLogFollow(
                    client: client, app: nil, query: [("follow", "true"), ("task", task.id.raw)], terminal: terminal)
                try await lines.run(from: [("tail", "0")], pause: {}) { line, _ in
                    if let notice = line.notice { return terminal.note("note: \(notice.printable)") }
                    let bytes = line.exact + [UInt8(ascii: "\n")]
                    if line.stream == .stderr { terminal.writeError(bytes) } else { terminal.write(bytes) }
                }
                return nil
            }
            group.addTask { .some(try await exitCode()) }
            while let ended = try await group.next() { if let code = ended { return code } }
            return nil
        }
    }

    /// Of the container that runs now: another one may follow it.
    package func exitCode() async throws -> Int? {
        while true {
            try await terminal.sleep(Self.interval)
            let now: TaskView
            do {
                now = try await client.silent.call(TaskAPI.get, task.id.raw, query: [("consistency", "local")]).value
            } catch  where error.hasExit(.notFound) {
                return nil
            } catch let error as CLIError where error.mayPass {
                continue
            }
            if now.pid != task.pid || now.restarts != task.restarts {
                try await terminal.sleep(Self.lastWords)
                return now.exitCode
            }
        }
    }

    // MARK: - Signals

    private func passingSignals<Value: Sendable>(_ work: () async throws -> Value) async throws -> Value {
        guard passesSignals else { return try await work() }
        let signals = terminal.signals()
        let passing = Task { [client, task, terminal] in
            for await name in signals {
                do {
                    _ = try await client.send(TaskAPI.kill, task.id.raw, body: SignalRequest(signal: name))
                } catch {
                    terminal.note("warning: cannot send \(name): \((error as? CLIError)?.message ?? "\(error)")")
                }
            }
        }
        defer { passing.cancel() }
        return try await work()
    }
}
