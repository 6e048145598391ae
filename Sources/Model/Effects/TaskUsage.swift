// SPDX-License-Identifier: Apache-2.0

/// What a running task uses, as the kernel counts it.
public struct TaskUsage: Hashable, Codable, Sendable {
    public var task: TaskID
    /// 100 is one core, over the time that was measured.
    public var cpuPercent: Double
    /// CPU time since its container started.
    public var cpuMicroseconds: Int64?
    /// Without the page cache that can be given back at any time.
    public var memoryBytes: Int64
    /// The container's limit, or the machine's memory where that is less.
    public var memoryLimitBytes: Int64
    /// With the page cache, since its container began; nil where the kernel keeps none.
    public var memoryPeakBytes: Int64?
    /// Over its network links since its container began, as the container sees it.
    public var networkReceivedBytes: Int64
    public var networkSentBytes: Int64
    /// From and to disks since its container began; what the page cache had does not count.
    public var diskReadBytes: Int64
    public var diskWrittenBytes: Int64
    public var processes: Int
    /// Of all processes together; a limit of processes is one of these.
    public var threads: Int

    public init(
        task: TaskID, cpuPercent: Double, memoryBytes: Int64, memoryLimitBytes: Int64, memoryPeakBytes: Int64?,
        networkReceivedBytes: Int64, networkSentBytes: Int64, diskReadBytes: Int64, diskWrittenBytes: Int64,
        processes: Int, threads: Int
    ) {
        self.task = task
        self.cpuPercent = cpuPercent
        self.memoryBytes = memoryBytes
        self.memoryLimitBytes = memoryLimitBytes
        self.memoryPeakBytes = memoryPeakBytes
        self.networkReceivedBytes = networkReceivedBytes
        self.networkSentBytes = networkSentBytes
        self.diskReadBytes = diskReadBytes
        self.diskWrittenBytes = diskWrittenBytes
        self.processes = processes
        self.threads = threads
    }
}

/// A process of a task.
public struct TaskProcess: Hashable, Codable, Sendable {
    /// Processes that are told of one task.
    public static let countMax = 1000

    /// On the node.
    public var pid: Int32
    /// As the container's own processes know it.
    public var containerPid: Int32
    /// On the node; outside of the container for its first process.
    public var parentPid: Int32
    /// By the container's /etc/passwd, else the number.
    public var user: String
    /// `R` running, `S` sleeping, `D` waiting for a disk, `Z` ended and not taken note of, and so on, as `ps` has it.
    public var state: String
    public var cpuMilliseconds: Int64
    /// Resident, with what it shares with others.
    public var memoryBytes: Int64
    public var threads: Int
    public var startedAt: Timestamp
    /// With its arguments, a space between them; its name in brackets when it has none. At most 4 KiB.
    public var command: String

    public init(
        pid: Int32, containerPid: Int32, parentPid: Int32, user: String, state: String, cpuMilliseconds: Int64,
        memoryBytes: Int64, threads: Int, startedAt: Timestamp, command: String
    ) {
        self.pid = pid
        self.containerPid = containerPid
        self.parentPid = parentPid
        self.user = user
        self.state = state
        self.cpuMilliseconds = cpuMilliseconds
        self.memoryBytes = memoryBytes
        self.threads = threads
        self.startedAt = startedAt
        self.command = command
    }
}

/// What a task has on the disk of its node.
public struct TaskDisk: Hashable, Codable, Sendable {
    public var task: TaskID
    /// Written by its containers outside of volumes.
    public var fileBytes: Int64
    public var logBytes: Int64

    public init(task: TaskID, fileBytes: Int64, logBytes: Int64) {
        self.task = task
        self.fileBytes = fileBytes
        self.logBytes = logBytes
    }
}
