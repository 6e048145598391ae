// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

/// How much processor time containers had used at a moment.
struct ProcessorReading: Sendable {
    /// Monotonic; each container is read at a moment of its own.
    struct Entry: Hashable, Sendable {
        var at: UInt64
        var cpuNanoseconds: UInt64
    }

    var startedAt: UInt64
    var entries: [ContainerID: Entry] = [:]

    init(startedAt: UInt64) { self.startedAt = startedAt }

    init(_ groups: ContainerGroups, _ tasks: Set<TaskID>?) {
        startedAt = Self.now()
        for container in groups.containers(tasks) {
            guard let used = groups.cpuNanoseconds(of: container.id) else { continue }
            entries[container.id] = Entry(at: Self.now(), cpuNanoseconds: used)
        }
    }

    /// 100 for one processor that was busy all the time since this reading, to a hundredth. All that a container used counts
    /// when it was not there yet.
    func percent(of container: ContainerID, now: Entry) -> Double {
        let before = entries[container] ?? Entry(at: startedAt, cpuNanoseconds: 0)
        guard now.at > before.at, now.cpuNanoseconds > before.cpuNanoseconds else { return 0 }
        let share = Double(now.cpuNanoseconds - before.cpuNanoseconds) / Double(now.at - before.at)
        return (share * 10_000).rounded() / 100
    }

    static func now() -> UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }
}
