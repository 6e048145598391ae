// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// A container cannot create more processes or threads.
enum ProcessLimitRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        let limit: Int64 = task.spec.resources.pidsMax
        let error: LoggedError? = task.errors.first { $0.kind == .cannotFork }
        var evidence: [String] = []
        if let usage = task.usage, task.exitCode == nil {
            guard usage.refusedForks > 0, usage.threads * 10 >= limit * 9 || error?.isOngoing == true,
                usage.zombies * 2 < limit
            else { return nil }
            evidence = ["it has \(usage.threads) now, and the kernel has refused \(usage.refusedForks) more"]
        } else if task.exitCode == nil || error == nil {
            return nil
        }
        return task.finding(
            "process_limit", "has reached its limit of \(limit) processes and threads", error: error,
            evidence: evidence, fix: "raise the limit", flags: [("pids", "\(min(4_194_304, max(4096, limit * 2)))")],
            guess: evidence.isEmpty)
    }
}
