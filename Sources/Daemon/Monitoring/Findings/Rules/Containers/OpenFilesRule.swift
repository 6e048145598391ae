// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// A process cannot open more files or connections.
enum OpenFilesRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        // These two have other limits, which belong to the node.
        let error: LoggedError? = task.ongoing(.openFiles).flatMap { $0.mentions("in system", "watch") ? nil : $0 }
        let limit: Int64? = task.usage?.openFilesLimit ?? task.spec.options?.ulimits?["nofile"]?.soft
        let count: Int64 = task.usage?.openFiles ?? 0
        let isFull: Bool = limit.map { $0 > 0 && count >= $0 - $0 / 50 } ?? false
        guard isFull || error != nil else { return nil }
        let higher: Int64 = min(1_048_576, max(65_536, min(limit ?? 65_536, 1 << 20) * 2))
        return task.finding(
            "open_files_limit", "a process has reached its limit of \(limit.map { "\($0) " } ?? "")open files",
            error: error, evidence: isFull ? ["it has \(count) files and sockets open"] : [],
            fix: "make it close files that it no longer needs, or raise the limit",
            flags: [("ulimit", "nofile=\(higher)")],
            explains: error != nil)
    }
}
