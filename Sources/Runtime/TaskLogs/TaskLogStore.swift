// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Dispatch
internal import Glibc
public import Model
internal import Synchronization
internal import Workers

/// The logs of all tasks of a node, as `hivemind-log` writes them: `<directory>/<task>/<attempt>.log[.n]`.
public struct TaskLogStore: Sendable {
    /// A struct, because setting a task-local value of a function type crashes with Swift 6.3.
    public struct Queue: Sendable {
        public typealias Submit = @Sendable (_ work: @escaping @Sendable () -> Void) -> Void

        let submit: Submit

        public init(_ submit: @escaping Submit) { self.submit = submit }
    }

    /// Runs the reads of the task that takes lines from `logs`. A search can take seconds for one line.
    @TaskLocal public static var queue: Queue?
    private static let searches: DispatchQueue = DispatchQueue(label: "hivemind.log-searches")

    public let directory: String

    public init(directory: String) { self.directory = directory }

    /// Where the writer of a container's log puts its lines.
    public func path(task: TaskID, attempt: Int) -> String { "\(directory)/\(task.raw)/\(attempt).log" }

    /// Lines over attempts and rotations, oldest first, parts of a long line joined (cut at 1 MiB).
    ///
    /// Without `follow` the stream ends with what was written when it began. With it, new lines come within 100 ms until
    /// the consumer lets go or the task's logs are removed; a task without logs yet is waited for. Files are read on a
    /// thread of their own, only as fast as lines are taken. Throws `TaskLogError`.
    public func logs(_ query: TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error> {
        guard let directory = taskDirectory(query.task) else { return AsyncThrowingStream { nil } }
        let follower = TaskLogFollower(reader: TaskLogReader(directory: directory, query: query, now: Self.now()))
        let usual = Queue { [isSearch = query.pattern != nil] work in
            if isSearch { Self.searches.async(execute: work) } else { Blocking.submit(work) }
        }
        return AsyncThrowingStream { try await follower.next(on: Self.queue ?? usual) }
    }

    /// The last lines of a task, for an error's context.
    public func tail(task: TaskID, lines: Int) async throws -> [TaskLogLine] {
        var all: [TaskLogLine] = []
        for try await batch in logs(TaskLogQuery(task: task, tail: lines)) { all += batch.lines }
        return all
    }

    /// Deletes the logs of a task; no error when there are none. Those who follow them come to their end.
    public func remove(task: TaskID) async throws(TaskLogError) {
        guard let directory = taskDirectory(task) else { return }
        let failure = await Blocking.run { () -> TaskLogError? in
            // A writer that still drains may make a file while we look: a second pass takes it.
            for _ in 0..<3 {
                guard let entries = Self.entries(of: directory.path) else { return nil }
                for name in entries { unlink("\(directory.path)/\(name)") }
                if rmdir(directory.path) == 0 || errno == ENOENT { return nil }
            }
            return TaskLogError(path: directory.path, errno: errno)
        }
        if let failure { throw failure }
    }

    /// Tasks that have logs here, sorted.
    public func tasks() async -> [TaskID] {
        await Blocking.run { (Self.entries(of: directory) ?? []).sorted().map { TaskID($0) } }
    }

    /// Bytes of each task's logs. Blocks.
    package func sizes() -> [TaskID: Int64] {
        var sizes: [TaskID: Int64] = [:]
        for task in Self.entries(of: directory) ?? [] {
            sizes[TaskID(task)] = (Self.entries(of: "\(directory)/\(task)") ?? []).reduce(0) { sum, name in
                var facts = stat()
                return stat("\(directory)/\(task)/\(name)", &facts) == 0 ? sum + Int64(facts.st_size) : sum
            }
        }
        return sizes
    }

    /// Attempts of a task whose logs are kept, however small they are.
    private static let attemptsMax = 100

    /// Deletes the logs of old attempts, so that a task that restarts for ever does not fill the disk. Of one that ends again and
    /// again the first ones say most: small logs stay longer.
    /// - Parameters:
    ///   - count: how many of the newest attempts stay, at least 1.
    ///   - bytesMax: older ones stay as long as all have fewer bytes.
    public func prune(task: TaskID, keepingAttempts count: Int, bytesMax: Int64 = 1 << 20) async {
        guard let directory = taskDirectory(task) else { return }
        await Blocking.run {
            let files = directory.files() ?? []
            guard let newest = files.last?.attempt else { return }
            var bytes: Int64 = 0
            for file in files.reversed() {
                bytes += directory.bytes(of: file)
                let age = newest - file.attempt
                if age >= max(1, count), bytes > bytesMax || age >= Self.attemptsMax { directory.remove(file) }
            }
        }
    }

    func taskDirectory(_ task: TaskID) -> TaskLogDirectory? {
        // An id from outside must not lead out of the directory.
        let isSafe = !task.raw.isEmpty && task.raw.utf8.allSatisfy { $0 != UInt8(ascii: "/") && $0 != 0 }
        guard isSafe, task.raw != ".", task.raw != ".." else { return nil }
        return TaskLogDirectory(path: "\(directory)/\(task.raw)")
    }

    package static func entries(of path: String, countMax: Int = .max) -> [String]? {
        guard let directory = opendir(path) else { return nil }
        defer { closedir(directory) }
        var names: [String] = []
        while names.count < countMax, let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    private static func now() -> Timestamp {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Timestamp(milliseconds: Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }
}

/// Hands out what one reader finds. One consumer.
private actor TaskLogFollower {
    private let reader: ReaderBox
    private var hasCaughtUp = false

    /// The reader is used by one blocking call at a time: the actor awaits each before the next.
    private final class ReaderBox: @unchecked Sendable {
        let reader: TaskLogReader
        private let isCancelled: Atomic<Bool> = Atomic(false)
        init(_ reader: TaskLogReader) { self.reader = reader }

        typealias Found = (batch: TaskLogBatch, isAtEnd: Bool, isWaiting: Bool)

        /// A read that is cancelled while it waits in the queue costs nothing.
        func read(on queue: TaskLogStore.Queue) async throws -> Found {
            try await withTaskCancellationHandler {
                try await withCheckedThrowingContinuation { continuation in
                    queue.submit { continuation.resume(with: Result { try self.read() }) }
                }
            } onCancel: {
                self.isCancelled.store(true, ordering: .relaxed)
            }
        }

        private func read() throws -> Found {
            if isCancelled.load(ordering: .relaxed) { return (TaskLogBatch([]), true, false) }
            return (try reader.next(), reader.isAtEnd, reader.isWaiting)
        }
    }

    init(reader: sending TaskLogReader) { self.reader = ReaderBox(reader) }

    func next(on queue: TaskLogStore.Queue) async throws -> TaskLogBatch? {
        while true {
            let (batch, isAtEnd, isWaiting) = try await reader.read(on: queue)
            if !batch.lines.isEmpty || batch.keptSince != nil { return batch }
            if isAtEnd { return nil }
            try Task.checkCancellation()
            if !isWaiting { continue }
            if !hasCaughtUp {
                hasCaughtUp = true
                return batch
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}

/// A log file that cannot be read or removed.
public struct TaskLogError: ReasonError, Sendable {
    public var reason: Reason

    init(path: String, errno number: Int32) {
        let text = String(cString: strerror(number))
        reason = Reason(
            number == ENOSPC ? .noSpace : .internal, "cannot access log \(path): \(text)",
            hint: "check the permissions of the log directory")
    }
}
