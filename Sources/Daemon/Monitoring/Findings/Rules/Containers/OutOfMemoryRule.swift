// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// The kernel killed the main process or a worker for lack of memory. It needs no observation.
enum OutOfMemoryRule {
    private static let recentMilliseconds: Int64 = 600_000
    private static let shownMilliseconds: Int64 = 3_600_000

    static func find(_ task: ExaminedTask) -> Finding? {
        // In a pod the limit may be that of another container.
        guard let incident = task.incident, incident.reason.code == .outOfMemory, task.row.spec.otherContainers.isEmpty
        else { return nil }
        let isCause: Bool = task.exitCode != nil
        var finding: Finding
        // A release can change the limit of a task without replacing it.
        let isOutdated: Bool = !isCause && task.app.rollout.map { incident.at < $0.startedAt } == true
        if isOutdated {
            finding = Finding("out_of_memory", task.app.object(service: task.row.service), incident.reason.message)
        } else if let limit = task.spec.resources.memoryBytes, limit > 0 {
            let mebibytes: Int64 = max(1, limit >> 20)
            finding = task.finding(
                "out_of_memory", "\(incident.reason.message) (the limit is \(mebibytes) MiB)",
                fix: task.memoryFix, flags: task.memoryFlags, explains: isCause)
        } else {
            finding = task.finding(
                "out_of_memory", "a process was killed because node `\(task.nodeName)` ran out of memory",
                evidence: ["the service has no memory limit"],
                fix: task.row.spec.modelMemoryFix
                    ?? "set --memory and --reserve-memory for the apps on that node, or add memory", explains: isCause)
        }
        guard !isCause else { return finding }
        (finding.at, finding.reasonCode, finding.replaces) = (incident.at, .outOfMemory, ["task_failed_earlier"])
        let age: Int64 = task.facts.now - incident.at
        if age > recentMilliseconds || isOutdated { finding.severity = .note }
        return age > shownMilliseconds ? nil : finding
    }
}
