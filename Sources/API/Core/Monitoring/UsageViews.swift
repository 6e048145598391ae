// SPDX-License-Identifier: Apache-2.0
public import Model

/// What a task uses, and where it runs.
public struct TaskStatsView: Hashable, Codable, Sendable {
    public var task: TaskID
    public var app: String
    public var namespace: String
    public var service: String
    /// Nil in old records.
    @OrNull public var replica: Int?
    /// Name of the node.
    public var node: String
    /// Over about a second; 100 is one core.
    public var cpuPercent: Double
    /// Without reclaimable page cache.
    public var memoryBytes: Int64
    public var memoryLimitBytes: Int64
    /// With page cache. Nil with cgroup v2 before Linux 5.19.
    @OrNull public var memoryPeakBytes: Int64?
    /// Network and disk counters start with the container.
    public var networkReceivedBytes: Int64
    public var networkSentBytes: Int64
    public var diskReadBytes: Int64
    public var diskWrittenBytes: Int64
    public var processes: Int
    public var threads: Int

    public init(_ usage: TaskUsage, app: ObjectKey, service: String, replica: Int?, node: String) {
        task = usage.task
        self.app = app.name
        namespace = app.namespace
        self.service = service
        self.replica = replica
        self.node = node
        cpuPercent = usage.cpuPercent
        memoryBytes = usage.memoryBytes
        memoryLimitBytes = usage.memoryLimitBytes
        memoryPeakBytes = usage.memoryPeakBytes
        networkReceivedBytes = usage.networkReceivedBytes
        networkSentBytes = usage.networkSentBytes
        diskReadBytes = usage.diskReadBytes
        diskWrittenBytes = usage.diskWrittenBytes
        processes = usage.processes
        threads = usage.threads
    }
}

/// Answers of several nodes, and those that are missing.
public struct NodesList<Item: Codable & Hashable & Sendable>: Hashable, Codable, Sendable {
    public var items: [Item]
    public var index: UInt64
    /// Nodes that would have had more to say; nil when all answered.
    public var silent: [SilentNode]?

    public init(items: [Item], index: UInt64, silent: [SilentNode] = []) {
        self.items = items
        self.index = index
        self.silent = silent.isEmpty ? nil : silent
    }
}
