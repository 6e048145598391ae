// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Programs

/// One file of a task's log: `<attempt>.log` is being written, `<attempt>.log.1` was put aside, higher is older.
struct TaskLogFile: Hashable {
    var attempt: Int
    var age: Int

    var name: String { age == 0 ? "\(attempt).log" : "\(attempt).log.\(age)" }

    init(attempt: Int, age: Int) {
        self.attempt = attempt
        self.age = age
    }

    init?(name: String) {
        let parts = name.parts(between: ".")
        guard (2...3).contains(parts.count), parts[1] == "log", let attempt = Int(parts[0]), attempt >= 0 else {
            return nil
        }
        guard let age = parts.count == 2 ? 0 : Int(parts[2]), parts.count == 2 || age > 0 else { return nil }
        (self.attempt, self.age) = (attempt, age)
    }

    /// The order in which the lines were written.
    static func isOlder(_ left: Self, _ right: Self) -> Bool {
        left.attempt == right.attempt ? left.age > right.age : left.attempt < right.attempt
    }
}

/// The files of one task, which its writers rename under the reader's hands.
struct TaskLogDirectory {
    let path: String

    /// A file that the writer leaves when it deletes the oldest lines of an attempt, with their number.
    private func cutMark(attempt: Int) -> String { "\(path)/\(attempt).log.cut" }

    func isCut(attempt: Int) -> Bool { access(cutMark(attempt: attempt), F_OK) == 0 }

    /// How many lines of an attempt its writer has deleted; nil for none, 0 for an old writer that did not count.
    func cutLines(attempt: Int) -> Int64? {
        let mark = open(cutMark(attempt: attempt), O_RDONLY | O_CLOEXEC)
        guard mark >= 0 else { return nil }
        defer { close(mark) }
        var digits = [UInt8](repeating: 0, count: 20)
        let count = read(mark, &digits, digits.count)
        return Int64(String(utf8: digits.prefix(max(0, count)))) ?? 0
    }

    /// Deletes all files of an attempt.
    func remove(_ file: TaskLogFile) {
        unlink("\(path)/\(file.name)")
        unlink(cutMark(attempt: file.attempt))
    }

    /// In writing order; nil when the directory does not exist.
    func files() -> [TaskLogFile]? {
        guard let directory = opendir(path) else { return nil }
        defer { closedir(directory) }
        var files: [TaskLogFile] = []
        while let entry = readdir(directory) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if let file = TaskLogFile(name: name) { files.append(file) }
        }
        return files.sorted(by: TaskLogFile.isOlder)
    }

    /// Blocks until each program that writes here has written what there was and ended, most often not at all.
    /// - Returns: false when one still does after `milliseconds`.
    @discardableResult
    func waitForWriters(atMost milliseconds: UInt32 = 2_000) -> Bool {
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        // Its logs are gone.
        guard directory >= 0 else { return true }
        defer { close(directory) }
        // The writers share the lock.
        return FileLock.acquire(directory, within: .milliseconds(milliseconds)) || errno != EWOULDBLOCK
    }

    func bytes(of file: TaskLogFile) -> Int64 {
        var status = stat()
        return stat("\(path)/\(file.name)", &status) == 0 ? Int64(status.st_size) : 0
    }

    func inode(of file: TaskLogFile) -> UInt64? {
        var status = stat()
        guard stat("\(path)/\(file.name)", &status) == 0 else { return nil }
        return UInt64(status.st_ino)
    }

    /// The file written after the one that was opened as `attempt`, whatever that one is called now.
    func successor(ofInode inode: UInt64, attempt: Int) -> (file: TaskLogFile, inode: UInt64)? {
        // A rename between two looks can hide a file or show it twice; a stable picture comes within a try or two.
        for _ in 0..<5 {
            guard let all = files() else { return nil }
            let own = all.filter { $0.attempt == attempt }
            let inodes = own.map { self.inode(of: $0) }
            guard files() == all, own.map({ self.inode(of: $0) }) == inodes else { continue }
            // When it went with the oldest, what is left goes on.
            let index = inodes.firstIndex(of: inode).map { $0 + 1 } ?? 0
            guard let next = index < own.count ? own[index] : all.first(where: { $0.attempt > attempt }) else {
                return nil
            }
            if let inode = self.inode(of: next) { return (next, inode) }
        }
        return nil
    }
}
