// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
internal import DaemonSupport
internal import Model
internal import TaskLogs

/// Lines as they are read, many at once. Of those that are followed, a batch without lines says that all there was when the
/// reading began has come.
package typealias LogLines = AsyncThrowingStream<[AppLogLine], any Error>

/// Where lines come from: a task of this node, or all tasks of another node.
package struct LogSource: Sendable {
    /// The same source is opened once.
    package var id: String
    /// Reads from the beginning of what is wanted; called once.
    package var open: @Sendable () -> LogLines

    init(id: String, open: @escaping @Sendable () -> LogLines) {
        self.id = id
        self.open = open
    }

    /// Only something to know.
    init(id: String, notice: String) {
        self.init(id: id) {
            AsyncThrowingStream { output in
                output.yield([AppLogLine(notice: notice, at: Clock.now())])
                output.finish()
            }
        }
    }
}

/// One stream of lines, read by one task after the other.
actor LogReader {
    private var iterator: LogLines.AsyncIterator
    private let memory: LogMemory?
    private var queue: TaskLogStore.Queue?

    /// - Parameter share: the namespace that pays for the reading, and for each batch until the next one is requested.
    init(_ lines: LogLines, share: String? = nil) {
        iterator = lines.makeAsyncIterator()
        memory = LogMemory(of: share)
        if let share { queue = TaskLogStore.Queue { CPUShare.submitLogRead(of: share, $0) } }
    }

    func next() async throws -> [AppLogLine]? {
        nonisolated(unsafe) var current = iterator
        defer { iterator = current }
        memory?.release()
        let lines = try await TaskLogStore.$queue.withValue(queue ?? TaskLogStore.queue) {
            try await current.next(isolation: self)
        }
        try memory?.add(lines ?? [])
        return lines
    }
}
