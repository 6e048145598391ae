// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
public import Model
internal import Workers

/// Up to where somebody has a copy of the end of a task's log. It means nothing to another life of the process.
public struct TaskLogMark: Hashable, Sendable {
    var attempt: Int
    /// Of the file: its name changes.
    var inode: UInt64
    var offset: Int64
}

/// Whole records of one container, as they stand in its files.
public struct TaskLogPart: Hashable, Sendable {
    public var attempt: Int
    public var records: [UInt8]

    public init(attempt: Int, records: [UInt8]) {
        self.attempt = attempt
        self.records = records
    }
}

/// What a copy of the end of a task's log lacks.
public struct TaskLogNews: Hashable, Sendable {
    public var task: TaskID
    /// The copy begins anew with these: what it had does not lead up to them.
    public var isBeginning: Bool
    /// In writing order.
    public var parts: [TaskLogPart]
    /// Where the copy ends with them.
    public var mark: TaskLogMark

    public var bytes: Int { parts.reduce(0) { $0 + $1.records.count } }
}

extension TaskLogStore {
    /// What copies of the ends of logs lack. A task that wrote nothing costs a look at its directory.
    /// - Parameters:
    ///   - tasks: with the end of the copy there is.
    ///   - bytesMax: of one task. When it wrote more, the copy begins anew with the last of it.
    ///   - bytesWanted: no further task is looked at once there are so many.
    /// - Returns: what was found, and how many tasks were looked at.
    public func news(
        of tasks: [(task: TaskID, mark: TaskLogMark?)], bytesMax: Int, bytesWanted: Int
    ) async -> (news: [TaskLogNews], looked: Int) {
        await Blocking.run { () -> (news: [TaskLogNews], looked: Int) in
            var news: [TaskLogNews] = [], bytes = 0, looked = 0
            for (task, mark) in tasks where bytes < bytesWanted {
                looked += 1
                guard let found = taskDirectory(task)?.news(of: task, after: mark, bytesMax: bytesMax) else { continue }
                news.append(found)
                bytes += found.bytes
            }
            return (news, looked)
        }
    }
}

extension TaskLogDirectory {
    /// Nil when there is nothing new, and when the writer has put a file aside at this very moment: the next look finds it.
    fileprivate func news(of task: TaskID, after mark: TaskLogMark?, bytesMax: Int) -> TaskLogNews? {
        guard let all = files(), let newest = all.last else { return nil }
        if let mark, inode(of: newest) == mark.inode, bytes(of: newest) == mark.offset { return nil }
        var parts: [TaskLogPart] = [], end: TaskLogMark?, room = bytesMax, goesOn = false
        var seen: [(file: TaskLogFile, inode: UInt64)] = []
        for file in all.reversed() where room > 0 && !goesOn {
            guard let piece = TailPiece("\(path)/\(file.name)", room: room, after: mark) else { return nil }
            seen.append((file, piece.inode))
            goesOn = piece.goesOn
            room -= piece.length
            if end == nil { end = TaskLogMark(attempt: file.attempt, inode: piece.inode, offset: piece.end) }
            if !piece.records.isEmpty { parts.append(TaskLogPart(attempt: file.attempt, records: piece.records)) }
        }
        guard let end, !parts.isEmpty, files() == all, seen.allSatisfy({ inode(of: $0.file) == $0.inode }) else {
            return nil
        }
        return TaskLogNews(task: task, isBeginning: !goesOn, parts: parts.reversed(), mark: end)
    }
}

/// The last whole records of one file.
private struct TailPiece {
    let inode: UInt64
    /// Bytes that were read for it.
    let length: Int
    var records: [UInt8] = []
    /// Of the last record.
    private(set) var end: Int64
    /// It begins where the copy ends.
    private(set) var goesOn = false

    /// - Parameter mark: the end of the copy, in whichever file.
    init?(_ path: String, room: Int, after mark: TaskLogMark?) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var facts = stat()
        guard fstat(file, &facts) == 0 else { return nil }
        inode = UInt64(facts.st_ino)
        let size = Int64(facts.st_size)
        var start = max(0, size - Int64(room))
        if let mark, mark.inode == inode, (start...size).contains(mark.offset) { (start, goesOn) = (mark.offset, true) }
        let wanted = Int(size - start), offset = start
        let bytes = [UInt8](unsafeUninitializedCapacity: max(1, wanted)) { buffer, filled in
            while filled < wanted {
                let got = pread(file, buffer.baseAddress?.advanced(by: filled), wanted - filled, off_t(offset) + filled)
                if got < 0, errno == EINTR { continue }
                // It was emptied meanwhile, or cannot be read: what there is will do.
                if got <= 0 { break }
                filled += got
            }
        }
        length = bytes.count
        let lineEnd = UInt8(ascii: "\n")
        // Where it was cut, the first line end is that of a record whose beginning is missing.
        let first = goesOn || start == 0 ? 0 : bytes.firstIndex(of: lineEnd).map { $0 + 1 } ?? bytes.count
        let last = max(first, bytes.lastIndex(of: lineEnd).map { $0 + 1 } ?? 0)
        end = start + Int64(last)
        records = Array(bytes[first..<last])
    }
}
