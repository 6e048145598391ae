// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Orchestrator
internal import Store

/// Decides what a check of the whole cluster examines first, and what it lists.
package enum CheckupPlan {
    private static let evidenceMax: Int = 8
    private static let chainMax: Int = 5

    /// Only a limited number of containers is inspected, so the apps that are likely to have a fault come first.
    /// - Parameter alerted: apps with an open alert.
    /// - Parameter routed: apps that take requests from a route.
    package static func order(_ apps: [AppPicture], alerted: Set<ObjectKey>, routed: Set<ObjectKey>) -> [ObjectKey] {
        var ranks: [[ObjectKey]] = [[], [], []]
        for app in apps where app.job == nil && !app.app.deleting {
            let key: ObjectKey = app.app.key
            let isUnready: Bool = app.tasks.contains { $0.goal == .run && !$0.status.ready && !$0.hasEndedWell }
            let isTroubled: Bool = isUnready || alerted.contains(key) || app.rollout?.state == .failed
            ranks[isTroubled ? 0 : routed.contains(key) ? 1 : 2].append(key)
        }
        return ranks.flatMap(\.self)
    }

    /// Leaves out notes, names the apps behind a fault with that fault, and reports the job of a failed schedule as that schedule.
    /// - Parameter others: from live checks that may repeat a finding, or each other.
    package static func listed(_ findings: [Finding], schedules: [AlertCauses.Question], others: [Finding]) -> [Finding]
    {
        var listed: [Finding] = findings.filter { $0.severity > .note && $0.object.kind != "job" }
        let roots: [Finding.Reference: Int] = Dictionary(
            listed.indices.filter { listed[$0].causedBy == nil }.map { (listed[$0].reference, $0) }
        ) { first, _ in first }
        let causes: [Finding.Reference: Finding.Reference] = Dictionary(
            listed.compactMap { finding in finding.causedBy.map { (finding.reference, $0) } }
        ) { first, _ in first }
        var consequences: Set<Int> = []
        for (place, finding) in listed.enumerated() {
            // A cause may have a cause itself. The limit ends a circle.
            guard let cause: Finding.Reference = finding.causedBy else { continue }
            let chain = sequence(first: cause) { causes[$0] }.prefix(chainMax)
            guard let root: Int = chain.compactMap({ roots[$0] }).first else { continue }
            consequences.insert(place)
            listed[root].consequences = (listed[root].consequences ?? []) + [finding]
            if finding.object != .cluster, !listed[root].concerns(finding.object) {
                listed[root].affects.append(finding.object)
            }
            // A volume or a database has a fix of its own, in case the cause lasts.
            guard finding.object.kind != "app", listed[root].evidence.count < evidenceMax else { continue }
            let advice: String? = finding.object == .cluster ? nil : finding.advice?.text
            listed[root].evidence.append(finding.message + (advice.map { " (\($0))" } ?? ""))
        }
        listed = listed.indices.filter { !consequences.contains($0) }.map { listed[$0] }
        for question in schedules {
            let schedule = Finding.Reference(code: question.alert.rule, object: question.alert.object)
            guard let place: Int = listed.firstIndex(where: { $0.reference == schedule }),
                var cause: Finding = question.cause(among: findings.filter { $0.object.kind == "job" })
            else { continue }
            cause.message = AlertCauses.explain(question.alert, by: cause).message
            (cause.object, cause.about) = (schedule.object, nil)
            listed[place] = cause
        }
        var said: Set<String> = []
        let known: [Finding] = listed
        // Display only: a finding may quote what a live check reports.
        listed += others.filter { other in
            said.insert(other.message).inserted && !known.contains { $0.message.contains(other.message) }
        }
        // A node without its address loses its leader and its peers, so that is the fault to fix.
        let lost: [Finding] = listed.filter { $0.source?.has(.addressMissing) == true }
        let rest: [Finding] = listed.filter { !lost.contains($0) }.map { finding in
            guard !lost.isEmpty, ["no_leader", "quorum_lost"].contains(finding.code) else { return finding }
            var finding: Finding = finding
            finding.setFix("fix this node's address first")
            return finding
        }
        return lost + Finding.Severity.allCases.reversed().flatMap { level in rest.filter { $0.severity == level } }
    }
}
