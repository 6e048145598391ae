// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// What a task has used since its container began, as the kernel counts it.
package struct TaskReading: Hashable, Sendable {
    package var task: TaskID
    /// Another one counts from 0.
    package var container: ContainerID
    /// Monotonic, in nanoseconds: hundreds of tasks are not read at one moment.
    package var at: Int64
    package var cpuNanoseconds: Int64
    package var memoryBytes: Int64
    package var memoryLimitBytes: Int64
    package var receivedBytes: Int64
    package var sentBytes: Int64
    var readBytes: Int64
    var writtenBytes: Int64
    package var processes: Int
    /// Periods of 100 ms in which the container reached its CPU limit.
    var throttledPeriods: Int64

    package init(
        task: TaskID, container: ContainerID, at: Int64, cpuNanoseconds: Int64, memoryBytes: Int64,
        memoryLimitBytes: Int64, receivedBytes: Int64, sentBytes: Int64, readBytes: Int64, writtenBytes: Int64,
        processes: Int, throttledPeriods: Int64 = 0
    ) {
        self.task = task
        self.container = container
        self.at = at
        self.cpuNanoseconds = cpuNanoseconds
        self.memoryBytes = memoryBytes
        self.memoryLimitBytes = memoryLimitBytes
        self.receivedBytes = receivedBytes
        self.sentBytes = sentBytes
        self.readBytes = readBytes
        self.writtenBytes = writtenBytes
        self.processes = processes
        self.throttledPeriods = throttledPeriods
    }
}

/// Makes values of readings: what only grows becomes a rate since the last one.
package struct UsageRates: Sendable {
    private var last: (at: Int64, readings: [ContainerID: TaskReading])?

    package init() {}

    /// - Parameter now: monotonic, in nanoseconds, before the first of them was read.
    /// - Returns: no rates at first, as nobody knows since when it counts.
    package mutating func add(_ readings: [TaskReading], now: Int64) -> [TaskID: MetricValues] {
        defer {
            last = (now, Dictionary(keepingFirst: readings.map { ($0.container, $0) }))
        }
        return Dictionary(
            readings.map { reading in
                var values = MetricValues()
                values[.taskMemory] = Double(reading.memoryBytes)
                values[.taskMemoryLimit] = Double(reading.memoryLimitBytes)
                values[.taskProcesses] = Double(reading.processes)
                guard let last else { return (reading.task, values) }
                // All that a container used counts when it was not there yet.
                let before = last.readings[reading.container]
                let seconds = Double(reading.at - (before?.at ?? last.at)) / 1e9
                guard seconds > 0 else { return (reading.task, values) }
                func rate(_ counter: KeyPath<TaskReading, Int64>) -> Double {
                    // Links and devices come and go, and their bytes with them.
                    Double(max(0, reading[keyPath: counter] - (before?[keyPath: counter] ?? 0))) / seconds
                }
                values[.taskCPU] = rate(\.cpuNanoseconds) / 1e7
                values[.taskReceived] = rate(\.receivedBytes)
                values[.taskSent] = rate(\.sentBytes)
                values[.taskRead] = rate(\.readBytes)
                values[.taskWritten] = rate(\.writtenBytes)
                // Most tasks are never throttled, and need no series.
                if reading.throttledPeriods > 0 { values[.taskThrottled] = min(100, rate(\.throttledPeriods) * 10) }
                return (reading.task, values)
            }, uniquingKeysWith: Self.sum)
    }

    /// Adds two containers of one pod. They share a network, which counts once.
    private static func sum(_ one: MetricValues, _ other: MetricValues) -> MetricValues {
        var sum = one
        for metric in [Metric.taskMemory, .taskMemoryLimit, .taskProcesses, .taskCPU, .taskRead, .taskWritten] {
            if let value = other[metric] { sum[metric] = (one[metric] ?? 0) + value }
        }
        if let value = other[.taskThrottled] { sum[.taskThrottled] = max(one[.taskThrottled] ?? 0, value) }
        return sum
    }
}
