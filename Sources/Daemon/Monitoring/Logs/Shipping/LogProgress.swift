// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
internal import FoundationEssentials
internal import Idioms
package import Model
internal import Synchronization
internal import TaskLogs

/// How far this node is with each log target, for whoever asks.
package final class LogProgress: Sendable {
    private struct Entry {
        var progress: LogTargetProgress
        /// The oldest line that waits.
        var oldest: Timestamp?
    }

    private let entries = Mutex<[String: Entry]>([:])

    /// By the target's name.
    package func all(now: Timestamp) -> [String: LogTargetProgress] {
        entries.withLock { $0 }.mapValues { entry in
            var progress = entry.progress
            progress.lagMilliseconds = entry.oldest.map { max(0, now - $0) } ?? 0
            return progress
        }
    }

    func set(_ target: String, _ progress: LogTargetProgress, oldest: Timestamp?) {
        entries.withLock { $0[target] = Entry(progress: progress, oldest: oldest) }
    }

    package func remove(_ target: String) { entries.withLock { $0[target] = nil } }
}

/// What a node remembers of a target over its restarts.
struct ShipmentRecord: Hashable, Codable, Sendable {
    /// Of the target: another one of the same name begins anew.
    var createdAt: Timestamp
    /// By task: the target has all lines before.
    var places: [String: TaskLogPlace]
    var progress: LogTargetProgress

    /// Nil where there is none that can be read: then lines come twice rather than never.
    static func read(_ path: String) -> ShipmentRecord? {
        fileContents(path).flatMap { try? JSON.decodeExact(ShipmentRecord.self, from: $0) }
    }

    /// Whole or not at all. It need not outlive a power cut, after which lines come twice. Blocks.
    func write(_ path: String) throws {
        try JSON.encodeExact(self).write(to: URL(filePath: path), options: .atomic)
    }
}
