// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Estimates which tasks have filled the disk. Each loss of free space is divided by what the containers wrote meanwhile. Pure.
struct DiskWriters: Sendable {
    /// A task that takes this much of a released reserve is a writer, however little it wrote before.
    private static let takenBytesMin: Int64 = 256 << 10
    private static let writerBytesMin: Int64 = 1 << 20
    private static let tasksMax: Int = 64

    /// The estimate for each task.
    private(set) var bytes: [TaskID: Int64] = [:]
    private(set) var freeBytes: Int64?
    private var counters: [ContainerID: Int64] = [:]
    private var takers: Set<TaskID> = []

    /// The tasks that would take any space that becomes free.
    var writers: Set<TaskID> {
        let least: Int64 = max(Self.writerBytesMin, (bytes.values.max() ?? 0) / 10)
        return takers.union(bytes.filter { $0.value >= least }.keys)
    }

    /// - Parameter written: the bytes that the processes of each container have written since their start.
    /// - Parameter isFull: the first sample of a full disk counts all that the containers have ever written.
    mutating func sample(freeBytes free: Int64, written: [ContainerID: Int64], isFull: Bool) {
        var growth: [TaskID: Int64] = [:]
        for (container, count) in written {
            guard let task = container.parts?.task else { continue }
            growth[task, default: 0] += max(0, count - (counters[container] ?? 0))
        }
        let total: Int64 = growth.values.reduce(0, +)
        let lost: Int64 = freeBytes.map { $0 - free } ?? (isFull ? total : 0)
        if lost > 0, total > 0 {
            let share: Double = min(1, Double(lost) / Double(total))
            for (task, count) in growth where count > 0 { bytes[task, default: 0] += Int64(Double(count) * share) }
        } else if lost < 0 {
            let share: Double = max(0, 1 + Double(lost) / Double(max(1, bytes.values.reduce(0, +))))
            bytes = bytes.mapValues { Int64(Double($0) * share) }
        }
        takers = isFull ? takers.union(growth.filter { $0.value >= Self.takenBytesMin }.keys) : []
        takers.formIntersection(growth.keys)
        let largest = bytes.filter { $0.value > 0 }.sorted { $0.value > $1.value }.prefix(Self.tasksMax)
        bytes = Dictionary(uniqueKeysWithValues: largest.map { ($0.key, $0.value) })
        (freeBytes, counters) = (free, written)
    }
}
