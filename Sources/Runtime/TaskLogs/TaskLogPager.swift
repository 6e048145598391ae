// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

/// Reads the files of one task forward from a place on, over rotations and attempts, and knows what it has missed. Blocking;
/// owned by one thread at a time.
final class TaskLogPager {
    private static let blockBytes = 64 << 10
    /// As many bytes as a record's time has.
    private static let markBytes = 30

    private let directory: TaskLogDirectory
    private let since: Timestamp
    /// Only what is older than `since` has been seen so far. Afterwards the clock of the machine may go back.
    private var isBefore: Bool
    /// After the last line that was handed out whole.
    private var place: TaskLogPlace?
    private var descriptor: Int32 = -1
    private var attempt = 0
    private var inode: UInt64 = 0
    private var mark = ""
    /// Of the first byte of `carry`.
    private var offset: Int64 = 0
    /// Bytes after the last whole record.
    private var carry: [UInt8] = []
    private var lines: Int64 = 0
    private var joiner = TaskLogJoiner()

    init(directory: TaskLogDirectory, after place: TaskLogPlace?, since: Timestamp) {
        self.directory = directory
        self.place = place
        self.since = since
        isBefore = place == nil
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    func next() throws(TaskLogError) -> TaskLogPage {
        var page = TaskLogPage()
        if descriptor < 0, !(try begin(&page)) {
            page.isWaiting = true
            page.next = place
            return page
        }
        page.first = lines
        if try !read(&page) { try goOn(&page) }
        page.next = place
        return page
    }

    // MARK: From file to file

    /// False when there is no file yet.
    private func begin(_ page: inout TaskLogPage) throws(TaskLogError) -> Bool {
        guard let files = directory.files(), let oldest = files.first else { return false }
        guard let place else { return try open(oldest, &page, isNext: false) }
        (attempt, lines) = (place.attempt, place.lines)
        for file in files where file.attempt == place.attempt && directory.inode(of: file) == place.inode {
            guard try open(file, &page, isNext: true) else { return false }
            guard mark == place.mark || place.offset == 0, bytes >= place.offset else {
                close(descriptor)
                descriptor = -1
                break
            }
            offset = place.offset
            lseek(descriptor, off_t(offset), SEEK_SET)
            return true
        }
        // It went with the oldest.
        guard let next = files.first(where: { $0.attempt >= place.attempt }),
            try open(next, &page, isNext: false)
        else { return false }
        if next.attempt != place.attempt { page.isAfterGap = true }
        return true
    }

    /// At the end of a file: what there is beyond it.
    private func goOn(_ page: inout TaskLogPage) throws(TaskLogError) {
        let all = directory.files()
        let isKept = all?.contains { $0.attempt == attempt && directory.inode(of: $0) == inode } ?? false
        let successor = directory.successor(ofInode: inode, attempt: attempt)
        // Nobody writes to this file once it has a successor or was removed; what came before that is still to be read.
        if successor != nil || all == nil, try read(&page) { return }
        if let successor {
            if successor.file.attempt != attempt { finish(&page) }
            _ = try open(successor.file, &page, isNext: isKept && successor.file.attempt == attempt)
            return
        }
        if all == nil {
            finish(&page)
            page.isEnd = true
        }
        page.isWaiting = true
    }

    /// - Parameter isNext: nothing can be missing between the file before and this one.
    /// - Returns: false, with nothing changed, when it has another name by now: look again.
    private func open(
        _ file: TaskLogFile, _ page: inout TaskLogPage, isNext: Bool
    ) throws(TaskLogError) -> Bool {
        let path = "\(directory.path)/\(file.name)"
        let fresh = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        if fresh < 0, errno == ENOENT { return false }
        guard fresh >= 0 else { throw TaskLogError(path: path, errno: errno) }
        var status = stat()
        fstat(fresh, &status)
        if descriptor >= 0 { close(descriptor) }
        // Each attempt leaves a file, however little it writes.
        if place != nil, file.attempt > attempt + 1 { page.isAfterGap = true }
        if file.attempt != attempt { lines = 0 }
        if !isNext {
            let gone = directory.cutLines(attempt: file.attempt)
            // Whoever begins here misses nothing: older lines were not wanted, or nobody knows.
            if let gone, place != nil, gone == 0 || gone > lines {
                page.isAfterGap = true
                page.lostLines += max(0, gone - lines)
            }
            lines = max(lines, gone ?? 0)
        }
        (descriptor, attempt, inode, offset, carry) = (fresh, file.attempt, UInt64(status.st_ino), 0, [])
        mark = readMark()
        return true
    }

    private var bytes: Int64 {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? Int64(status.st_size) : 0
    }

    /// Empty until the first record is there.
    private func readMark() -> String {
        var head = [UInt8](repeating: 0, count: Self.markBytes)
        let count = pread(descriptor, &head, head.count, 0)
        return count == head.count ? String(decoding: head, as: UTF8.self) : ""
    }

    // MARK: Lines

    /// False at the end of the file.
    private func read(_ page: inout TaskLogPage) throws(TaskLogError) -> Bool {
        var block = [UInt8](repeating: 0, count: Self.blockBytes)
        let count = Glibc.read(descriptor, &block, block.count)
        if count < 0, errno == EINTR { return true }
        guard count >= 0 else { throw TaskLogError(path: directory.path, errno: errno) }
        guard count > 0 else {
            // Somebody emptied it, or its writer took half a record back from a full disk.
            let size = bytes
            if size < offset + Int64(carry.count) {
                if size < offset { offset = 0 }
                carry = []
                lseek(descriptor, off_t(offset), SEEK_SET)
            }
            return false
        }
        if mark.isEmpty { mark = readMark() }
        carry += block[..<count]
        var start = 0
        while let end = carry[start...].firstIndex(of: UInt8(ascii: "\n")) {
            if let record = TaskLogRecord(carry[start..<end]) {
                if !record.isPartial { lines += 1 }
                if let line = joiner.take(record) { add(line, to: &page) }
            }
            start = end + 1
            // The parts of a line that is not whole yet are read again.
            if joiner.isEmpty { place = here(offset + Int64(start)) }
        }
        carry.removeFirst(start)
        offset += Int64(start)
        if carry.count > TaskLogJoiner.lineBytesMax {
            offset += Int64(carry.count)
            carry = []
        }
        return true
    }

    private func here(_ offset: Int64) -> TaskLogPlace {
        TaskLogPlace(attempt: attempt, inode: inode, mark: mark, offset: offset, lines: lines)
    }

    /// What lacks its end: whoever wrote it was killed.
    private func finish(_ page: inout TaskLogPage) {
        for line in joiner.rest() { add(line, to: &page) }
        place = here(offset)
    }

    private func add(_ line: TaskLogJoiner.Line, to page: inout TaskLogPage) {
        if isBefore, line.at < since {
            page.first = lines
            return
        }
        isBefore = false
        page.lines.append(TaskLogLine(line))
    }
}
