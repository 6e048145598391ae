// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports the alerts that name their own cause, such as `secret_stale`. The finding's code is the alert's rule.
enum FeatureAlerts {
    /// Other rules find their causes, without the delays of an alert.
    private static let covered: Set<AlertRule> = [
        .appShort, .crashLoop, .outOfMemory, .routeErrors, .nodeDown, .quorumAtRisk, .diskFilling, .volumeLost,
        .clockApart, .databaseDegraded, .standbyStale, .sourceFailed, .sourceDrift, .declarationFailed,
    ]
    /// A stored alert outlasts its cause, so these are derived from the state again.
    private static let derived: Set<AlertRule> = [
        .certificateOld, .scheduleFailed, .scheduleHeld, .backupFailed, .backupOverdue, .backupStopped,
        .backupTestFailed,
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        let stored: [Alert] = try facts.state.alerts().filter { $0.endedAt == nil }.map(\.alert).filter { alert in
            guard let rule = AlertRule(rawValue: alert.rule) else { return true }
            // The backups of databases and of the cluster share rules with those of volumes.
            return !covered.contains(rule) && (!derived.contains(rule) || ["database", "cluster"].contains(alert.kind))
        }
        let off: Set<String> = try facts.state.alertRulesOff()
        return try (AlertPlan.ofScheduledWork(facts.state, now: facts.now) + stored).filter {
            facts.isVisible($0.namespace)
        }.map { (alert: Alert) -> Finding in
            var found: Finding = finding(alert, off: off)
            let key = ObjectKey(namespace: alert.namespace, name: alert.name)
            if alert.kind == "volume", let volume = try facts.state.volume(key) {
                found.affects = volume.users.map { .app(key.sibling($0)) }
            }
            return found
        }
    }

    /// - Parameter off: the disabled alert rules. Their findings are only notes.
    static func finding(_ alert: Alert, off: Set<String>) -> Finding {
        Finding(
            Reason(.waiting, alert.message, advice: alert.advice), alert.object, code: alert.rule,
            severity: off.contains(alert.rule) ? .note : .warning)
    }
}

extension Alert {
    var object: Finding.Object {
        guard kind != "cluster" else { return .cluster }
        return Finding.Object(
            kind == "cron" ? "schedule" : kind, namespace: namespace.isEmpty ? nil : namespace, name: name)
    }
}
