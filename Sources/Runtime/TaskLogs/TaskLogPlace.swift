// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Workers

/// How far a reader has come in the log of a task. Good in another life of the process, too, as long as that file is kept.
public struct TaskLogPlace: Hashable, Codable, Sendable {
    public var attempt: Int
    /// Of the file: its name changes.
    var inode: UInt64
    /// The file's first bytes, as the number of a deleted file is given again.
    var mark: String
    var offset: Int64
    /// Lines of this attempt before here, those that are not kept any more among them.
    public var lines: Int64
}

/// Lines that follow one another.
public struct TaskLogPage: Sendable {
    public var lines: [TaskLogLine] = []
    /// How many lines of the attempt were written before the first of these. The same whenever they are read.
    public var first: Int64 = 0
    /// Where to go on when these are done with. Nil before anything was read.
    public var next: TaskLogPlace?
    /// Files with lines that follow the ones before were deleted unread.
    public var isAfterGap = false
    /// Lines in them, as far as the log's writer has counted.
    public var lostLines: Int64 = 0
    /// Nothing more is there now.
    public var isWaiting = false
    /// The log was removed, and all of it that could be read has been.
    public var isEnd = false

    public init() {}
}

/// Reads the log of a task page by page, from a place on. One caller at a time.
///
/// Between two pages the file that was read last stays open: its last lines are not lost when it is deleted.
public actor TaskLogPages {
    /// Used by one blocking call at a time: the actor awaits each before the next.
    private final class PagerBox: @unchecked Sendable {
        let pager: TaskLogPager
        init(_ pager: TaskLogPager) { self.pager = pager }
    }

    private let box: PagerBox

    init(directory: TaskLogDirectory, after place: TaskLogPlace?, since: Timestamp) {
        box = PagerBox(TaskLogPager(directory: directory, after: place, since: since))
    }

    /// Never waits for new lines. Some 64 KiB at most, but for a longer line.
    public func next() async throws(TaskLogError) -> TaskLogPage {
        let box = box
        return try await Blocking.run { () -> Result<TaskLogPage, TaskLogError> in
            Result { () throws(TaskLogError) in try box.pager.next() }
        }.get()
    }
}

extension TaskLogStore {
    /// - Parameters:
    ///   - place: where another reader stopped; nil to begin with the first line that is kept and not older than `since`.
    /// - Returns: nil for an id that is none.
    public func pages(of task: TaskID, after place: TaskLogPlace?, since: Timestamp) -> TaskLogPages? {
        taskDirectory(task).map { TaskLogPages(directory: $0, after: place, since: since) }
    }
}
