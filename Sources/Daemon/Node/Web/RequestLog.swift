// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Glibc
package import Model
package import NodeMetrics
internal import TaskLogs

/// What was asked of this node's web proxy, in files that take no more than `filesMax * fileBytesMax`. Read as logs of tasks are.
package struct RequestLog: Sendable {
    package static let fileBytesMax = 8 << 20
    static let filesMax = 8
    /// The folder below `web` that takes the place of a task's.
    private static let folder: TaskID = "requests"

    private let store: TaskLogStore
    package let recent: RecentRequests = RecentRequests()

    package init(dataDirectory: String) { store = TaskLogStore(directory: "\(dataDirectory)/web") }

    /// - Parameter query: of whatever task.
    package func lines(_ query: TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error> {
        var query = query
        query.task = Self.folder
        // What stands before the tab is never shown, so that nobody looks for it.
        if query.scope == nil, query.pattern != nil { query.scope = try? LinePattern("^") }
        return store.logs(query)
    }

    /// Blocks for as long as the disk takes.
    package func append(_ records: [RequestRecord]) throws(DiskFailure) {
        let path = store.path(task: Self.folder, attempt: 0)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(records.count * 160)
        for record in records {
            // Times of logs have nanoseconds.
            record.request.endedAt.append(to: &bytes)
            bytes.removeLast()
            bytes += "000000Z stdout F ".utf8
            record.append(to: &bytes)
            bytes.append(UInt8(ascii: "\n"))
        }
        var size: Int?
        var facts = stat()
        if stat(path, &facts) == 0 { size = Int(facts.st_size) }
        if let old = size, old > 0, old + bytes.count > Self.fileBytesMax {
            for age in stride(from: Self.filesMax - 2, through: 1, by: -1) {
                rename("\(path).\(age)", "\(path).\(age + 1)")
            }
            guard rename(path, "\(path).1") == 0 else { throw DiskFailure("rotate", path) }
            size = nil
        }
        if size == nil {
            let folder = "\(store.directory)/\(Self.folder.raw)"
            for folder in [store.directory, folder] where mkdir(folder, 0o700) != 0 && errno != EEXIST {
                throw DiskFailure("create", folder)
            }
        }
        try MetricFile.append(bytes, to: path, size: size)
    }
}
