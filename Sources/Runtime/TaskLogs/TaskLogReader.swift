// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import Programs

/// Reads the files of one task forward, over rotations and attempts. Blocking; owned by one thread at a time.
final class TaskLogReader {
    private static let blockBytes = 64 << 10

    private let directory: TaskLogDirectory
    private let query: TaskLogQuery
    /// A reader that does not follow ends at the first line written after it began: it must not race a busy writer.
    private let begun: Timestamp
    /// Set if it ends after the last lines that it has found instead. They may be newer than `begun`.
    private var linesLeft: Int?
    private var descriptor: Int32 = -1
    private var file = TaskLogFile(attempt: 0, age: 0)
    private var inode: UInt64 = 0
    /// Bytes after the last whole record.
    private var carry: [UInt8] = []
    private var joiner = TaskLogJoiner()
    private var skip = 0
    /// Older lines than those that are kept were wanted, if the first one that is kept is wanted.
    private var isCut = false
    private var keptSince: Timestamp?
    private var hasStarted = false
    private var hasSeenDirectory = false
    private(set) var isAtEnd = false
    /// Nothing new is there now.
    private(set) var isWaiting = false
    /// Finds out how many lines there are to choose the last ones from.
    private var counter: TaskLogReader?
    private var count = 0

    init(directory: TaskLogDirectory, query: TaskLogQuery, now: Timestamp) {
        self.directory = directory
        self.query = query
        begun = now
    }

    deinit { closeFile() }

    /// The next lines of one block at most. It may have none that is wanted.
    func next() throws(TaskLogError) -> TaskLogBatch {
        isWaiting = false
        let lines = try nextLines()
        defer { keptSince = nil }
        return TaskLogBatch(lines, keptSince: keptSince)
    }

    private func nextLines() throws(TaskLogError) -> [TaskLogLine] {
        if isAtEnd { return [] }
        guard try start() else { return [] }
        while true {
            var lines: [TaskLogLine] = []
            if try readBlock(into: &lines) { return lines }
            if let next = directory.successor(ofInode: inode, attempt: file.attempt),
                query.containers == .all || next.file.attempt == file.attempt
            {
                // Nobody writes to this file once it has a successor; what came before it did is still to be read.
                if try readBlock(into: &lines) { return lines }
                let isNewAttempt = next.file.attempt != file.attempt
                if try open(next.file, inode: next.inode, at: 0), isNewAttempt { lines += finishAttempt() }
                if lines.isEmpty { continue }
                return lines
            }
            if !query.follow || directory.files() == nil {
                lines += finishAttempt()
                isAtEnd = true
            }
            isWaiting = true
            return lines
        }
    }

    // MARK: Details

    /// False when there is no file yet, or not all is known of those there are.
    private func start() throws(TaskLogError) -> Bool {
        if hasStarted { return true }
        if query.isEnding, !query.follow { directory.waitForWriters() }
        let all = directory.files()
        let files = all.map { query.containers.files(of: $0) }
        guard let files, let first = files.first else {
            isAtEnd = !query.follow || (hasSeenDirectory && all == nil)
            hasSeenDirectory = hasSeenDirectory || all != nil
            isWaiting = true
            return false
        }
        isCut = directory.isCut(attempt: first.attempt) || (query.containers == .all && first.attempt > 0)
        if let tail = query.tail, query.pattern == nil, query.scope == nil, query.until == nil {
            let start = try TaskLogTail(directory: directory, files: files).start(ofLast: tail)
            (skip, isCut) = (start.skip, isCut && start.isShort)
            if !query.follow, !query.isEnding { linesLeft = tail }
            hasStarted = try open(start.file, inode: start.inode, at: start.offset)
        } else {
            if let tail = query.tail {
                guard try countWanted() else { return false }
                (skip, isCut) = (max(0, count - tail), isCut && count < tail)
            }
            let file = (query.tail == nil ? query.since : nil).flatMap { firstFile(of: files, since: $0) } ?? first
            isCut = isCut && file == first
            hasStarted = try open(file, inode: directory.inode(of: file) ?? 0, at: 0)
        }
        return hasStarted
    }

    /// Which lines are the last is only known when all are: they are read twice rather than kept.
    /// - Returns: whether all are counted.
    private func countWanted() throws(TaskLogError) -> Bool {
        var query = query
        (query.tail, query.since, query.follow) = (nil, nil, false)
        if counter == nil { count = 0 }
        let reader = counter ?? TaskLogReader(directory: directory, query: query, now: begun)
        counter = reader
        count += try reader.next().lines.count
        if reader.isAtEnd { counter = nil }
        return reader.isAtEnd
    }

    /// Leaves out files that were last written before `since`; the last one always stays.
    private func firstFile(of files: [TaskLogFile], since: Timestamp) -> TaskLogFile? {
        files.first { file in
            var status = stat()
            guard stat("\(directory.path)/\(file.name)", &status) == 0 else { return false }
            return Int64(status.st_mtim.tv_sec) * 1000 + 1000 >= since.milliseconds
        } ?? files.last
    }

    /// False, with nothing changed, when the file of that inode has another name by now: look again.
    private func open(_ next: TaskLogFile, inode expected: UInt64, at offset: Int64) throws(TaskLogError) -> Bool {
        let path = "\(directory.path)/\(next.name)"
        let fresh = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        if fresh < 0, errno == ENOENT { return false }
        guard fresh >= 0 else { throw TaskLogError(path: path, errno: errno) }
        var status = stat()
        guard fstat(fresh, &status) == 0, UInt64(status.st_ino) == expected else {
            close(fresh)
            return false
        }
        closeFile()
        (descriptor, file, inode, carry) = (fresh, next, expected, [])
        lseek(descriptor, off_t(offset), SEEK_SET)
        return true
    }

    private func closeFile() {
        if descriptor >= 0 { close(descriptor) }
        descriptor = -1
    }

    /// False at the end of the file.
    private func readBlock(into lines: inout [TaskLogLine]) throws(TaskLogError) -> Bool {
        guard descriptor >= 0 else { return false }
        var block = [UInt8](repeating: 0, count: Self.blockBytes)
        let count = read(descriptor, &block, block.count)
        if count < 0, errno == EINTR { return true }
        guard count >= 0 else { throw TaskLogError(path: "\(directory.path)/\(file.name)", errno: errno) }
        guard count > 0 else { return false }
        carry += block[..<count]
        var start = 0
        while let end = carry[start...].firstIndex(of: UInt8(ascii: "\n")) {
            if let record = TaskLogRecord(carry[start..<end]) {
                if isCut, query.since.map({ record.at > $0 }) ?? true { keptSince = record.at }
                isCut = false
                if isAfterEnd(record.at) {
                    lines += finishAttempt()
                    isAtEnd = true
                    return true
                }
                if let line = joiner.take(record) {
                    isAtEnd = linesLeft == 0
                    if isAtEnd { return true }
                    if skip == 0 { linesLeft? -= 1 }
                    append(line, to: &lines)
                }
            }
            start = end + 1
        }
        carry.removeFirst(start)
        // No record of ours is that long: not a log file.
        if carry.count > TaskLogJoiner.lineBytesMax { carry = [] }
        return true
    }

    private func isAfterEnd(_ time: Timestamp) -> Bool {
        if let until = query.until, time > until { return true }
        guard linesLeft == nil, !query.follow, !query.isEnding, time > begun else { return false }
        // A line from the far future was written while the system clock was wrong, and newer lines follow it.
        return time.milliseconds <= max(WallClock.system, begun.milliseconds) + WallClock.toleranceMilliseconds
    }

    private func finishAttempt() -> [TaskLogLine] {
        var lines: [TaskLogLine] = []
        for line in joiner.rest() { append(line, to: &lines) }
        return lines
    }

    private func append(_ line: TaskLogJoiner.Line, to lines: inout [TaskLogLine]) {
        var text: ArraySlice<UInt8> = line.text
        if let scope = query.scope {
            guard scope.matches(String(utf8: text)) else { return }
            if let tab = text.firstIndex(of: UInt8(ascii: "\t")) { text = text[(tab + 1)...] }
        }
        if let pattern = query.pattern, !pattern.matches(String(utf8: text)) { return }
        if skip > 0 {
            skip -= 1
        } else if query.since.map({ line.at >= $0 }) ?? true {
            lines.append(TaskLogLine(line))
        }
    }
}

extension TaskLogQuery.Containers {
    /// - Parameter all: in writing order.
    fileprivate func files(of all: [TaskLogFile]) -> [TaskLogFile] {
        guard self != .all, let last = all.last?.attempt else { return all }
        let wanted = self == .last ? last : all.last { $0.attempt < last }?.attempt
        return all.filter { $0.attempt == wanted }
    }
}
