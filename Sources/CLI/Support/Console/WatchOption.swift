// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import Model
internal import Synchronization

/// A verb with `--watch`, such as every `ls`. The protocol supplies `run()`.
package protocol WatchableVerb: AsyncParsableCommand, Sendable {
    var watch: WatchOption { get }
    /// Writes one result to `Terminal.current`.
    func show() async throws
}

extension WatchableVerb {
    package func run() async throws { try await watch.repeating { try await show() } }
}

/// Shows a list again and again: in the same place of a terminal, for files and programs one after the other.
package struct WatchOption: ParsableArguments {
    @Flag("Watch for changes and refresh the output until Ctrl-C.", short: "w")
    package var watch = false

    package init() {}

    /// As if it had not been typed.
    package static var once: Self {
        var option = Self()
        option.watch = false
        return option
    }

    private static let pause = Duration.seconds(1)

    /// - Parameter show: writes one table to `Terminal.current`.
    fileprivate func repeating(_ show: @escaping @Sendable () async throws -> Void) async throws {
        guard watch else { return try await show() }
        let terminal = Terminal.current
        _ = try await terminal.untilInterrupted {
            guard terminal.isOutputTTY else {
                return try await ResultSeries.write(to: terminal, every: Self.pause, show)
            }
            var last: [UInt8] = []
            while true {
                let now = Mutex<[UInt8]>([])
                var drawing = terminal
                drawing.write = { bytes in now.withLock { $0 += bytes } }
                drawing.writeError = { bytes in now.withLock { $0 += bytes } }
                try await Terminal.$current.withValue(drawing) { try await show() }
                let text = now.withLock { $0 }
                // From the upper left corner, and nothing of the table before below it.
                if text != last { terminal.write(Array("\u{1b}[H\u{1b}[2J".utf8) + text) }
                last = text
                try await terminal.sleep(Self.pause)
            }
        }
    }
}
