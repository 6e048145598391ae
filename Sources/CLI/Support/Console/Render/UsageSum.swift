// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// What the tasks of an app, or those on a node, use together.
package struct UsageSum: Hashable, Codable, Sendable {
    /// Of an app.
    package var namespace: String?
    package var app: String?
    package var node: String?
    package var tasks = 0
    package var cpuPercent = 0.0
    package var memoryBytes: Int64 = 0
    var networkReceivedBytes: Int64 = 0
    var networkSentBytes: Int64 = 0
    var diskReadBytes: Int64 = 0
    var diskWrittenBytes: Int64 = 0
    package var processes = 0

    /// Sorted by name.
    package static func byApp(_ tasks: [TaskStatsView]) -> [UsageSum] {
        Dictionary(grouping: tasks) { ObjectKey(namespace: $0.namespace, name: $0.app) }.sorted { $0.key < $1.key }.map
        {
            UsageSum(namespace: $0.namespace, app: $0.name).adding($1)
        }
    }

    /// Sorted by name.
    package static func byNode(_ tasks: [TaskStatsView]) -> [UsageSum] {
        Dictionary(grouping: tasks, by: \.node).sorted { $0.key < $1.key }.map { UsageSum(node: $0).adding($1) }
    }

    private func adding(_ tasks: [TaskStatsView]) -> UsageSum {
        var sum = self
        for task in tasks {
            sum.tasks += 1
            sum.cpuPercent += task.cpuPercent
            sum.memoryBytes += task.memoryBytes
            sum.networkReceivedBytes += task.networkReceivedBytes
            sum.networkSentBytes += task.networkSentBytes
            sum.diskReadBytes += task.diskReadBytes
            sum.diskWrittenBytes += task.diskWrittenBytes
            sum.processes += task.processes
        }
        // Sums of hundredths are to end there as well.
        sum.cpuPercent = (sum.cpuPercent * 100).rounded() / 100
        return sum
    }
}
