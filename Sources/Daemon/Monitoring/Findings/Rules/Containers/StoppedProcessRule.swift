// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store
internal import TaskInspection

/// A signal such as SIGSTOP has suspended the main process.
enum StoppedProcessRule {
    static func find(_ task: ExaminedTask) -> Finding? {
        guard task.usage?.isStopped == true else { return nil }
        var finding: Finding = task.finding(
            "process_stopped", "the main process of `\(task.row.shownName)` was suspended by a signal such as SIGSTOP",
            fix: "resume it")
        finding.setCommand("hivemind kill --signal CONT \(task.row.id)\(task.row.app.namespaceFlag)")
        return finding
    }
}
