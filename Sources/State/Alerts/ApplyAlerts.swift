// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Alerts, and who is told of them.
extension Applier {
    static let endedAlertsKept = 200
    static let notifyTargetsMax = 50

    func changeAlerts(_ change: ChangeAlerts) throws -> Applied.Outcome {
        let off = try StateView(db: db).alertRulesOff()
        for alert in change.present where !off.contains(alert.rule) {
            // What was over and comes again begins anew, but stays silent for as long as somebody said. What lasts keeps its time
            // and who looks after it.
            try db.run(
                """
                UPDATE alerts SET since = ?, ended_at = NULL, acked_by = NULL, told = 0, end_told = 0
                WHERE id = ? AND ended_at IS NOT NULL
                """, [now.milliseconds, alert.id])
            try db.run(
                """
                INSERT INTO alerts (id, rule, kind, namespace, name, message, hint, since, told, end_told)
                VALUES (?, ?, ?, ?, ?, ?, ?, ?, 0, 0)
                ON CONFLICT (id) DO UPDATE SET message = excluded.message, hint = excluded.hint
                """,
                [
                    alert.id, alert.rule, alert.kind, alert.namespace, alert.name, alert.message, alert.hint,
                    now.milliseconds,
                ])
            try store(alert.actions, in: "alerts", where: "id = ?", [alert.id])
        }
        for id in change.told {
            try db.run("UPDATE alerts SET end_told = ended_at IS NOT NULL, told = 1 WHERE id = ?", [id])
        }
        for told in change.heard ?? [] {
            try db.run(
                "INSERT OR REPLACE INTO notify_alerts SELECT ?1, name, ?3, ?4 FROM notify_targets WHERE name = ?2",
                [told.alert, told.target, told.since.milliseconds, told.awaitsEnd])
        }
        for told in change.jobs ?? [] {
            try db.run(
                "UPDATE notify_jobs SET log_index = ?1, sub = ?2 WHERE target = ?3 AND (log_index, sub) < (?1, ?2)",
                [Int64(bitPattern: told.place.index), told.place.sub, told.target])
        }
        for id in change.over {
            try db.run("UPDATE alerts SET ended_at = ? WHERE id = ? AND ended_at IS NULL", [now.milliseconds, id])
        }
        let history = SharedHistory(
            rows: "alerts WHERE ended_at IS NOT NULL", order: ("ended_at", "id"), kept: Self.endedAlertsKept)
        try history.trim(db) { row, _ in
            try db.run("DELETE FROM alerts WHERE id = ?", [row.text("id")])
            try db.run("DELETE FROM notify_alerts WHERE alert = ?", [row.text("id")])
        }
        return .done(.changed)
    }

    func answerAlert(_ change: AnswerAlert) throws -> Applied.Outcome {
        try db.run(
            "UPDATE alerts SET acked_by = ?, silenced_until = coalesce(?, silenced_until) WHERE id = ?",
            [change.actor, change.silencedUntil?.milliseconds, change.id])
        guard db.changesCount > 0 else {
            return .refused(
                Problem(
                    .notFound, "no alert \(Validation.shown(change.id))",
                    hint: "run `hivemind alert ls` to list the alerts"))
        }
        return .done(.changed)
    }

    /// What a rule that is switched off has said ends without a word: nobody has mended anything.
    func switchAlertRule(_ change: SwitchAlertRule) throws -> Applied.Outcome {
        guard !change.isOn else {
            try db.run("DELETE FROM alert_rules_off WHERE rule = ?", [change.rule])
            return .done(.changed)
        }
        try db.run(
            "INSERT INTO alert_rules_off VALUES (?, ?) ON CONFLICT (rule) DO NOTHING", [change.rule, now.milliseconds])
        try db.run(
            "UPDATE alerts SET ended_at = ?, told = 1, end_told = 1 WHERE rule = ? AND ended_at IS NULL",
            [now.milliseconds, change.rule])
        return .done(.changed)
    }

    func putNotifyTarget(_ target: NotifyTargetRow) throws -> Applied.Outcome {
        let known = try StateView(db: db).notifyTargets()
        let isNew = !known.contains { $0.name == target.name }
        guard !isNew || known.count < Self.notifyTargetsMax else {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(known.count) notification targets reached", hint: "hivemind notify rm NAME"))
        }
        try db.run(
            """
            INSERT INTO notify_targets VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (name) DO UPDATE SET kind = excluded.kind, host = excluded.host, sealed_url = excluded.sealed_url
            """, [target.name, target.kind.rawValue, target.host, target.sealedURL, now.milliseconds])
        if target.topics.contains(.jobs) {
            // Whoever hears of jobs already goes on where it is.
            try db.run(
                """
                INSERT INTO notify_jobs VALUES (?, ?, ?, 0)
                ON CONFLICT (target) DO UPDATE SET alerts = excluded.alerts
                """, [target.name, target.topics.contains(.alerts), version])
        } else {
            try db.run("DELETE FROM notify_jobs WHERE target = ?", [target.name])
        }
        return .done(isNew ? .created : .changed)
    }

    func removeNotifyTarget(_ change: NotifyTargetChange) throws -> Applied.Outcome {
        try db.run("DELETE FROM notify_targets WHERE name = ?", [change.name])
        guard db.changesCount > 0 else {
            return .refused(
                Problem(
                    .notFound,
                    "no notification target \(Validation.shown(change.name))",
                    hint: "run `hivemind notify ls` to list the notification targets"))
        }
        try db.run("DELETE FROM notify_jobs WHERE target = ?", [change.name])
        try db.run("DELETE FROM notify_alerts WHERE target = ?", [change.name])
        return .done(.changed)
    }
}
