// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Synchronization

/// Results that come one after the other, each by itself: for files and other programs.
enum ResultSeries {
    /// A closure in a form that a task-local value can hold. When Swift 6.3 optimises `withValue` for a function type, it emits
    /// a type name that the runtime cannot resolve, and the program crashes.
    struct Listener: Sendable {
        var hear: @Sendable ([UInt8]) -> Void
    }

    /// Wraps its closure for the same reason as `Listener`.
    struct Reader: Sendable {
        var isGone: @Sendable () -> Bool
    }

    /// Hears what the API has answered; nil where there is one result alone.
    @TaskLocal static var heard: Listener?
    @TaskLocal static var reader = Reader { ResultSeries.hasNoReader(STDOUT_FILENO) }

    /// Whether the other end of a pipe, a connection or a terminal is closed.
    static func hasNoReader(_ descriptor: Int32) -> Bool {
        var state = pollfd(fd: descriptor, events: 0, revents: 0)
        return poll(&state, 1, 0) == 1
    }

    /// Each result that says something else than the one before, until nobody reads them.
    /// - Parameter show: writes one to `Terminal.current`.
    static func write(
        to terminal: Terminal, every pause: Duration, _ show: @Sendable () async throws -> Void
    ) async throws {
        var last: Result?
        while !reader.isGone() {
            let result = try await one(terminal, show)
            if last.map({ result.isOther(than: $0) }) ?? true {
                // Writing to nobody would end the program by a signal.
                guard !reader.isGone() else { return }
                terminal.write(result.text)
                terminal.writeError(result.notes)
                last = result
            }
            try await terminal.sleep(pause)
        }
    }

    private struct Result {
        var text: [UInt8]
        var notes: [UInt8]
        /// Of the API.
        var answers: [[UInt8]]

        /// That something has grown older is nothing else, nor is what is not shown.
        func isOther(than last: Result) -> Bool {
            text != last.text && (answers != last.answers || answers.isEmpty)
        }
    }

    private static func one(_ terminal: Terminal, _ show: @Sendable () async throws -> Void) async throws -> Result {
        let text = Mutex<[UInt8]>([])
        let notes = Mutex<[UInt8]>([])
        let answers = Mutex<[[UInt8]]>([])
        var writing = terminal
        writing.write = { bytes in text.withLock { $0 += bytes } }
        writing.writeError = { bytes in notes.withLock { $0 += bytes } }
        // What to do next is for whoever looks at one result.
        writing.isErrorTTY = false
        let own = writing
        try await $heard.withValue(Listener { json in answers.withLock { $0.append(withoutIndex(json)) } }) {
            try await Terminal.$current.withValue(own) { try await show() }
        }
        return Result(
            text: text.withLock { $0 }, notes: notes.withLock { $0 }, answers: answers.withLock { $0 })
    }

    /// The index of a list counts on where nothing in it has changed.
    private static func withoutIndex(_ json: [UInt8]) -> [UInt8] {
        let start = Array(#"{"index":"#.utf8)
        guard json.starts(with: start) else { return json }
        return Array(json.dropFirst(start.count).drop { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") })
    }
}
