// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import TaskInspection

/// A container is throttled now, and has been for longer than a start usually takes.
enum ThrottlingRule {
    /// Ten seconds.
    private static let periodsMin: Int64 = 100

    static func find(_ task: ExaminedTask) -> Finding? {
        guard let usage = task.usage, let millis = task.spec.resources.cpuMillis, millis > 0, usage.periods >= 4,
            usage.throttledPeriods * 5 >= usage.periods * 4, usage.throttledPeriodsEver >= periodsMin
        else { return nil }
        var finding: Finding = task.finding(
            "cpu_throttled", "is throttled at its CPU limit of \(Double(millis) / 1000) cores",
            evidence: [
                "throttled in \(usage.throttledPeriods) of the last \(usage.periods) periods of 100 ms, and in "
                    + "\(usage.throttledPeriodsEver) since its start"
            ], fix: "raise the limit", flags: [("cpu", "\(Double(millis < 500 ? 1000 : millis * 2) / 1000)")],
            explains: false)
        // A job is expected to use all that it may.
        if task.app.job != nil { finding.severity = .note }
        return finding
    }
}
