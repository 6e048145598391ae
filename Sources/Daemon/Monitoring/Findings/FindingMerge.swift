// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// Makes one finding of each cause.
package enum FindingMerge {
    /// The codes of faults that a failed dependency can cause.
    private static let symptoms: Set<String> = [TaskFaults.code, TaskFaults.earlierCode, "route_errors"]
    private static let calls: Set<String> = [
        "name_not_found", "call_blocked", "call_refused", "call_unanswered", "localhost_call",
    ]

    /// - Returns: the most severe first, and otherwise in the given order.
    package static func merged(_ findings: [Finding]) -> [Finding] {
        var seen: Set<Finding> = []
        let kept: [Finding] = linked(specific(findings.filter { seen.insert($0).inserted }))
        return Finding.Severity.allCases.reversed().flatMap { level in kept.filter { $0.severity == level } }
    }

    /// The findings that concern these objects, followed by their causes.
    package static func selected(_ findings: [Finding], where isAsked: (Finding) -> Bool) -> [Finding] {
        // Without a leader, no other fault can be fixed.
        let first: [Finding] = findings.filter { $0.object == .cluster && $0.severity == .error }
        let own: [Finding] = first + findings.filter { isAsked($0) && !first.contains($0) }
        let causes: Set<Finding.Reference> = Set(own.compactMap(\.causedBy))
        return own + findings.filter { $0.severity > .note && causes.contains($0.reference) && !own.contains($0) }
    }

    /// The finding of a schedule's last job says why it failed, so the schedule's own only repeats that.
    package static func ofSchedule(_ findings: [Finding]) -> [Finding] {
        let hasCause: Bool = findings.contains { $0.object.kind == "job" && $0.severity == .error }
        return findings.filter { !hasCause || $0.code != AlertRule.scheduleFailed.rawValue }
    }

    /// Removes what a caller that is limited to one namespace may not read.
    package static func visible(_ findings: [Finding], in namespace: String?) -> [Finding] {
        guard let namespace else { return findings }
        func isVisible(_ object: Finding.Object) -> Bool { object.namespace ?? namespace == namespace }
        return findings.compactMap { original in
            var finding: Finding = original
            finding.affects = finding.affects.filter(isVisible)
            if let cause = finding.causedBy, !isVisible(cause.object) { finding.causedBy = nil }
            let isRelevant: Bool =
                finding.object.namespace != nil || finding.affects.contains { $0.namespace != nil }
                || finding.object == .cluster && finding.severity == .error
            return isVisible(finding.object) && isRelevant ? finding : nil
        }
    }

    /// Drops each general finding that a specific one replaces, which inherits what it does not know itself.
    private static func specific(_ all: [Finding]) -> [Finding] {
        var findings: [Finding] = all
        var dropped: Set<Int> = []
        let replacing: [Int] = all.indices.filter { !all[$0].replaces.isEmpty || !all[$0].log.isEmpty }
        for (place, general) in all.enumerated() {
            guard let heir = replacing.first(where: { $0 != place && replaces(all[$0], general) }) else { continue }
            dropped.insert(place)
            if general.code == "route_errors", !all[heir].replaces.contains(general.code) {
                findings[heir].evidence.insert(general.message, at: 0)
                findings[heir].affects += general.affects
            }
            guard general.code == TaskFaults.code || general.code == FailedRelease.code else { continue }
            findings[heir].failedRelease = findings[heir].failedRelease ?? general.failedRelease
            guard findings[heir].object.overlaps(general.object) else { continue }
            if general.code == FailedRelease.code, !general.affects.isEmpty {
                findings[heir].affects += general.affects
                findings[heir].evidence += general.evidence.prefix(1)
            }
            if general.code == TaskFaults.code {
                findings[heir].severity = max(findings[heir].severity, general.severity)
            }
            findings[heir].replicas = findings[heir].replicas ?? general.replicas
            if findings[heir].reasonCode == .waiting { findings[heir].reasonCode = general.reasonCode }
            if general.reasonCode == .crashLoop || general.code == FailedRelease.code {
                // Display only: a failed release quotes the reason of its task.
                findings[heir].evidence.removeAll { general.message.contains($0) }
                findings[heir].evidence.append(general.message)
            }
            // The release was rolled back, so the fault is over.
            if general.code == FailedRelease.code, general.severity == .note,
                !all.contains(where: { $0.code == TaskFaults.code && $0.object.overlaps(general.object) }),
                findings[heir].task == general.task
            {
                (findings[heir].severity, findings[heir].at) = (.note, general.at)
            }
            if findings[heir].log.isEmpty, !general.log.isEmpty {
                findings[heir].log = general.log
                (findings[heir].task, findings[heir].taskName) = (general.task, general.taskName)
            }
        }
        return findings.indices.filter { !dropped.contains($0) }.map { findings[$0] }
    }

    private static func replaces(_ specific: Finding, _ general: Finding) -> Bool {
        let followsTask: Bool = general.code == TaskFaults.earlierCode || general.code == FailedRelease.code
        let isNamed: Bool =
            specific.replaces.contains(general.code) || followsTask && specific.replaces.contains(TaskFaults.code)
        guard isNamed || isShownByLog(specific, general), specific.code != general.code,
            specific.concerns(general.object)
        else { return false }
        // A fault of the release that runs now does not explain why a later one was rolled back.
        return general.code != FailedRelease.code || general.severity > .note || specific.task == general.task
    }

    /// A failing call explains a crash, and any fault explains failing requests, if the task's log complains of it.
    private static func isShownByLog(_ specific: Finding, _ general: Finding) -> Bool {
        guard let line = specific.log.first, specific.task == general.task else { return false }
        if general.code == "route_errors" {
            return specific.severity == .error && specific.code != KnownErrorRule.code && general.log.contains(line)
        }
        return calls.contains(specific.code) && [TaskFaults.code, FailedRelease.code].contains(general.code)
            && [.crashLoop, .exited].contains(general.reasonCode) && specific.severity >= general.severity
    }

    /// Points each finding that blames an object to the finding that says what is wrong with it.
    private static func linked(_ all: [Finding]) -> [Finding] {
        var findings: [Finding] = all
        var first: [Int] = []
        for (place, finding) in all.enumerated() {
            guard let blamed = finding.causedBy, blamed.code.isEmpty else { continue }
            let candidates: [Int] = all.indices.filter {
                $0 != place && all[$0].code != DependencyDown.code && all[$0].concerns(blamed.object)
                    && (all[$0].severity == .error || all[$0].code == StoppedServices.code)
            }
            let cause: Int? = candidates.first { all[$0].causedBy == nil } ?? candidates.first
            findings[place].causedBy = cause.map { all[$0].reference }
            guard finding.code == DependencyDown.code, let cause else { continue }
            if !findings[cause].affects.contains(finding.object) {
                findings[cause].affects.append(finding.object)
                if findings[cause].evidence.count < 4 { findings[cause].evidence.append(finding.message) }
            }
            findings[cause].severity = .error
            if !first.contains(cause) { first.append(cause) }
            for other in all.indices
            where other != cause && symptoms.contains(all[other].code) && all[other].concerns(finding.object) {
                findings[other].causedBy = findings[other].causedBy ?? all[cause].reference
            }
        }
        for cause in all where cause.code == RefusedCall.calleeDownCode {
            for place in all.indices
            where symptoms.contains(all[place].code) && cause.affects.contains(where: all[place].object.overlaps) {
                findings[place].causedBy = findings[place].causedBy ?? cause.reference
            }
        }
        for node in all where node.code == NodeDown.code {
            for (place, finding) in all.enumerated()
            where finding.code == AlertRule.databaseDegraded.rawValue && finding.affects.contains(where: node.concerns)
                && [.nodeDown, .waiting].contains(finding.reasonCode) && finding.severity > .note
            {
                findings[place].causedBy = findings[place].causedBy ?? node.reference
            }
        }
        blameOutages(&findings)
        let rest: [Int] = all.indices.filter { !first.contains($0) && all[$0].code != DependencyDown.code }
        return (first + rest).map { findings[$0] }
    }

    /// While a service waits for its node or its volume, the errors of the services before it are no faults of their own.
    private static func blameOutages(_ findings: inout [Finding]) {
        let outages: [Finding] = findings.filter { finding in
            finding.severity == .error
                && (finding.code == AlertRule.volumeLost.rawValue || finding.causedBy?.code == NodeDown.code)
        }
        for (place, finding) in findings.enumerated() where symptoms.contains(finding.code) {
            var app: Finding.Object = finding.object
            app.service = nil
            // A proxy returns the errors of the services behind it, which its settings need not name.
            let own: Finding? = finding.code == "route_errors" ? outages.first { $0.concerns(app) } : nil
            guard let cause: Finding.Reference = finding.causedBy ?? own?.reference,
                cause.code == NodeDown.code || outages.contains(where: { $0.reference == cause })
            else { continue }
            findings[place].causedBy = cause
            guard finding.code == "route_errors" || !finding.log.isEmpty else { continue }
            findings[place].setFix("fix \(cause.object) first")
        }
    }
}
