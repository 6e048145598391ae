// SPDX-License-Identifier: Apache-2.0

/// The limits of a child process of the runner, together with all processes that it starts.
package struct RunLimits: Sendable {
    package var time: Duration
    package var memoryBytes: Int
    /// The size of its directory.
    package var diskBytes: Int
    /// Standard output and standard error together.
    package var outputBytes: Int
    package var processes: Int

    package init(time: Duration, memoryBytes: Int, diskBytes: Int = 0, outputBytes: Int, processes: Int = 1) {
        self.time = time
        self.memoryBytes = memoryBytes
        self.diskBytes = diskBytes
        self.outputBytes = outputBytes
        self.processes = processes
    }
}

/// The runner has killed a child process.
package struct RunLimitError: Error, Sendable {
    /// The raw values are those that the launcher reports.
    package enum Limit: String, Sendable {
        case time, memory, disk, output, processes
        /// The disk is nearly full, for any reason.
        case freeSpace = "free_space"
    }

    package var limit: Limit
    package var limits: RunLimits
    /// As in `RunOutcome`.
    package var log: [UInt8]

    /// Names the limit in a sentence that starts with `subject`.
    package func message(about subject: String) -> String {
        switch limit {
        case .time: "\(subject) ran longer than \(limits.time.components.seconds) s"
        case .memory: "\(subject) needs more than \(Self.size(limits.memoryBytes)) of memory"
        case .disk: "\(subject) needs more than \(Self.size(limits.diskBytes)) of disk space"
        case .output: "\(subject) produced more than \(Self.size(limits.outputBytes)) of output"
        case .processes: "\(subject) started more than \(limits.processes) processes"
        case .freeSpace: "\(subject) was stopped because the node's disk is nearly full"
        }
    }

    private static func size(_ bytes: Int) -> String {
        bytes % (1 << 30) == 0 ? "\(bytes >> 30) GiB" : bytes >= 1 << 20 ? "\(bytes >> 20) MiB" : "\(bytes >> 10) KiB"
    }
}
