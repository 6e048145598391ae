// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import FoundationEssentials
package import Model
internal import TaskLogs

/// What tasks of the sender wrote last, to be kept for it.
package struct LogCopyCall: Codable, Sendable {
    /// Of what is unpacked.
    package static let bytesMax = 4 << 20

    package struct Part: Codable, Sendable {
        package var task: TaskID
        /// What there was of the task so far does not lead up to it.
        var isBeginning: Bool
        var attempt: Int
        package var bytes: Int
    }

    /// Those of one task follow one another.
    package var parts: [Part]
    /// The records of all parts.
    var packed: Data

    init(_ news: [TaskLogNews]) {
        var records: [UInt8] = [], parts: [Part] = []
        for one in news {
            for (place, part) in one.parts.enumerated() {
                parts.append(
                    Part(
                        task: one.task, isBeginning: one.isBeginning && place == 0, attempt: part.attempt,
                        bytes: part.records.count))
                records += part.records
            }
        }
        self.parts = parts
        packed = Data(PackedBytes.pack(records))
    }

    struct Addition: Hashable, Sendable {
        var task: TaskID
        var isBeginning: Bool
        var parts: [TaskLogPart]
    }

    /// One for each task; nil when it is not what a node sends.
    var additions: [Addition]? {
        var bytes = 0
        for part in parts {
            guard part.attempt >= 0, (0...Self.bytesMax - bytes).contains(part.bytes) else { return nil }
            bytes += part.bytes
        }
        guard let records = PackedBytes.unpack(Array(packed), count: bytes) else { return nil }
        var additions: [Addition] = [], start = 0
        for part in parts {
            let end = start + part.bytes
            let piece = TaskLogPart(attempt: part.attempt, records: Array(records[start..<end]))
            start = end
            if let last = additions.indices.last, additions[last].task == part.task, !part.isBeginning {
                additions[last].parts.append(piece)
            } else {
                additions.append(Addition(task: part.task, isBeginning: part.isBeginning, parts: [piece]))
            }
        }
        return additions
    }
}
