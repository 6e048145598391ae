// SPDX-License-Identifier: Apache-2.0
internal import Model

// A task uses what all of its containers use. They share one network, which counts once.

extension TaskUsage {
    /// - Parameter all: one for each container, sorted by task.
    static func byPod(_ all: [TaskUsage], machineBytes: Int64) -> [TaskUsage] {
        all.reduce(into: []) { pods, next in
            guard var sum = pods.last, sum.task == next.task.pod else {
                pods.append(next)
                pods[pods.count - 1].task = next.task.pod
                return
            }
            sum.cpuPercent += next.cpuPercent
            sum.cpuMicroseconds = sum.cpuMicroseconds.map { $0 + (next.cpuMicroseconds ?? 0) }
            sum.memoryBytes += next.memoryBytes
            sum.memoryLimitBytes = min(sum.memoryLimitBytes + next.memoryLimitBytes, machineBytes)
            sum.memoryPeakBytes = sum.memoryPeakBytes.map { $0 + (next.memoryPeakBytes ?? 0) }
            sum.diskReadBytes += next.diskReadBytes
            sum.diskWrittenBytes += next.diskWrittenBytes
            sum.processes += next.processes
            sum.threads += next.threads
            pods[pods.count - 1] = sum
        }
    }
}
