// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
public import Model
internal import Programs
internal import Workers

/// Copies of the ends of other nodes' logs, in files like those of the tasks themselves: they are read in the same way.
extension TaskLogStore {
    /// Of the files of a copy, in which old records go.
    private static let filesPerTask: Int64 = 4

    /// Goes on with the copy of a task's log, or begins it anew.
    /// - Parameter bytesMax: so many of the last ones stay at least, and twice as many at most.
    /// - Returns: false when there is no copy that it could go on with.
    public func add(
        _ parts: [TaskLogPart], of task: TaskID, isBeginning: Bool, bytesMax: Int
    ) async throws(TaskLogError) -> Bool {
        guard let directory = taskDirectory(task) else { return true }
        return try await Blocking.run { () -> Result<Bool, TaskLogError> in
            Result { () throws(TaskLogError) -> Bool in
                let there = directory.files() ?? []
                if isBeginning {
                    for file in there { directory.remove(file) }
                } else if there.isEmpty {
                    return false
                }
                for path in [self.directory, directory.path] where mkdir(path, 0o700) != 0 && errno != EEXIST {
                    throw TaskLogError(path: path, errno: errno)
                }
                for part in parts { try directory.append(part, fileBytesMax: Int64(bytesMax) / Self.filesPerTask) }
                var bytes: Int64 = 0
                for file in (directory.files() ?? []).reversed() {
                    if bytes >= Int64(bytesMax) { directory.remove(file) } else { bytes += directory.bytes(of: file) }
                }
                return true
            }
        }.get()
    }

    /// Deletes the logs of all other tasks, and while the rest has more than `bytesMax`, those that were written to longest ago.
    public func keep(only tasks: Set<TaskID>, bytesMax: Int64) async throws(TaskLogError) {
        let gone = await Blocking.run { () -> [TaskID] in
            let there = (Self.entries(of: directory) ?? []).map { TaskID($0) }
            var gone = there.filter { !tasks.contains($0) }
            let kept = there.filter(tasks.contains).map { task in
                (task: task, facts: taskDirectory(task)?.facts ?? (bytes: 0, writtenAt: 0))
            }
            var bytes: Int64 = 0
            for (task, facts) in kept.sorted(by: { $0.facts.writtenAt > $1.facts.writtenAt }) {
                bytes += facts.bytes
                if bytes > bytesMax { gone.append(task) }
            }
            return gone
        }
        for task in gone { try await remove(task: task) }
    }
}

extension TaskLogDirectory {
    /// Its size, and when something was written to it last, in seconds since 1970.
    fileprivate var facts: (bytes: Int64, writtenAt: Int) {
        var found: (bytes: Int64, writtenAt: Int) = (0, 0)
        for file in files() ?? [] {
            var status = stat()
            guard stat("\(path)/\(file.name)", &status) == 0 else { continue }
            found.bytes += Int64(status.st_size)
            found.writtenAt = max(found.writtenAt, Int(status.st_mtim.tv_sec))
        }
        return found
    }

    /// Puts the attempt's file aside first when it would become too large.
    fileprivate func append(_ part: TaskLogPart, fileBytesMax: Int64) throws(TaskLogError) {
        let size = bytes(of: TaskLogFile(attempt: part.attempt, age: 0))
        if size > 0, size + Int64(part.records.count) > fileBytesMax {
            // The oldest first, so that each name is free.
            for file in files() ?? [] where file.attempt == part.attempt {
                let next = TaskLogFile(attempt: file.attempt, age: file.age + 1)
                rename("\(path)/\(file.name)", "\(path)/\(next.name)")
            }
        }
        let name = "\(path)/\(TaskLogFile(attempt: part.attempt, age: 0).name)"
        let file = open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw TaskLogError(path: name, errno: errno) }
        defer { close(file) }
        let end = lseek(file, 0, SEEK_END)
        guard writeAll(part.records, to: file) else {
            let status = errno
            // What follows half a record would be lost with it.
            _ = ftruncate(file, end)
            throw TaskLogError(path: name, errno: status)
        }
    }
}
