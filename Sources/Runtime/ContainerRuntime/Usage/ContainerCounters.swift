// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
public import Model
internal import Workers

/// What the container of a task has used since it began. Two of these, some time apart, tell how much it uses.
public struct ContainerCounters: Hashable, Sendable {
    public var container: ContainerID
    public var task: TaskID
    /// Monotonic, in nanoseconds.
    public var at: UInt64
    public var cpuNanoseconds: UInt64
    public var memoryBytes: Int64
    /// The container's limit, or the machine's memory where that is less.
    public var memoryLimitBytes: Int64
    public var networkReceivedBytes: Int64
    public var networkSentBytes: Int64
    public var diskReadBytes: Int64
    public var diskWrittenBytes: Int64
    public var processes: Int
    /// Periods of 100 ms in which the container reached its CPU limit.
    public var throttledPeriods: Int64
}

extension ContainerdRuntime {
    /// Of the clock of `ContainerCounters.at`.
    public static func monotonicNanoseconds() -> UInt64 { ProcessorReading.now() }

    /// One for each running container, read once and without a wait: for whoever measures all the time. About 0.2 ms a task.
    public func counters() async -> [ContainerCounters] {
        let groups = groups
        return await Blocking.run {
            let machineBytes = Self.machineMemoryBytes()
            var stacked = StackedDevices()
            return groups.running(nil).map { group in
                let at = ProcessorReading.now()
                let counters = groups.counters(of: group.container, isBrief: true) { stacked.contains($0) }
                let network = Self.network(of: group)
                return ContainerCounters(
                    container: group.container, task: group.task.pod, at: at, cpuNanoseconds: counters.cpuNanoseconds,
                    memoryBytes: counters.memoryBytes,
                    memoryLimitBytes: min(counters.memoryLimitBytes ?? machineBytes, machineBytes),
                    networkReceivedBytes: network.received, networkSentBytes: network.sent,
                    diskReadBytes: counters.disk.read, diskWrittenBytes: counters.disk.written,
                    processes: group.processes.count, throttledPeriods: counters.throttledPeriods)
            }
        }
    }
}
