// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// A container is at its memory limit without being killed, or its runtime is at a limit of its own.
enum MemoryRule {
    /// About 4 MiB a second.
    private static let thrashingRefaults: Int64 = 500

    static func find(_ task: ExaminedTask) -> Finding? {
        let limit: Int64 = task.spec.resources.memoryBytes ?? 0
        if let error = task.ongoing(.heap) {
            return task.finding(
                "heap_exhausted", "the program reached the memory limit of its language runtime", error: error,
                fix: "raise that limit (-Xmx, --max-old-space-size or memory_limit)"
                    + (limit > 0 ? ", or the container's, from which Java and Node.js derive it" : ""),
                flags: task.memoryFlags)
        }
        guard let usage = task.usage, limit > 0 else { return nil }
        let percent: Int64 = usage.memoryBytes / max(1, limit / 100)
        let effect: String
        if usage.isWaitingForMemory {
            effect = "its processes are blocked, because the OOM killer is disabled"
        } else if percent >= 85, usage.refaults >= thrashingRefaults {
            effect = "it is thrashing: the kernel keeps dropping and rereading its files"
        } else if percent >= 95 {
            effect = "it will be killed if it needs more"
        } else {
            return nil
        }
        return task.finding(
            "memory_at_limit", "is at its memory limit of \(ExaminedTask.mebibytes(limit)), and \(effect)",
            evidence: ["it uses \(ExaminedTask.mebibytes(usage.memoryBytes)) without the page cache"],
            fix: task.memoryFix, flags: task.memoryFlags, explains: usage.isWaitingForMemory)
    }
}
