// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import TaskInspection

/// Processes have exited, and their parent does not collect them.
enum ZombieRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        guard let usage = task.usage, usage.zombies >= 10 else { return nil }
        let needsInit: Bool = usage.hasOrphanZombies && task.spec.options?.initProcess != true
        return task.finding(
            "zombie_processes",
            "has \(usage.zombies) zombie processes, which count against its limit of \(task.spec.resources.pidsMax)",
            evidence: needsInit ? ["its main process does not reap them"] : [],
            fix: needsInit ? "run an init process" : "make their parent process wait for its children",
            flags: needsInit ? [("init", "")] : nil, explains: false)
    }
}
