// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Repairs the times that the cluster has stored while its clock was ahead.
extension Applier {
    /// The columns that say when something happened, which cannot be in the future.
    private static let pastColumns: Set<String> = [
        "asked_at", "at", "began_at", "changed_at", "created_at", "done_at", "ended_at", "joined_at", "last_at",
        "paused_at", "progress_at", "recorded_at", "released_at", "removed_at", "resized_at", "running_since",
        "scheduled_at", "since", "started_at", "stood_at", "tried_at", "updated_at", "used_at",
    ]

    func correctTime() throws -> Applied.Outcome {
        let view: StateView = StateView(db: db)
        for table in ["api_tokens", "join_tokens"] {
            try db.run(
                "UPDATE \(table) SET expires_at = expires_at - created_at + ?1 WHERE created_at > ?1",
                [now.milliseconds])
        }
        // The audit log keeps the times that it has sent to log targets.
        for table in Schema.tables(at: .newest).map(\.name) where table != "audit_records" {
            for column in try db.columns(in: table) where Self.pastColumns.contains(column.name) {
                guard column.type == "INTEGER" else { continue }
                try db.run("UPDATE \(table) SET \(column.name) = ?1 WHERE \(column.name) > ?1", [now.milliseconds])
            }
        }
        for cron in try view.crons() {
            try db.run(
                "UPDATE crons SET next_at = min(next_at, coalesce(?, next_at)) WHERE namespace = ? AND name = ?",
                [nextRun(cron.schedule, cron.zoneRule), cron.key.namespace, cron.key.name])
        }
        for table in ["volume_backups", "further_volume_backups"] { try correctBackups(in: table) }
        touched.apps.formUnion(try view.apps().map(\.key))
        (touched.nodes, touched.jobs) = (true, true)
        try happened(
            .node, ObjectKey(namespace: "", name: "clock"), "corrected", detail: "the cluster's time was ahead")
        return .done(.changed)
    }

    /// Backups from the future would count as the newest, and the retention would delete each real one instead.
    private func correctBackups(in table: String) throws {
        for row in try db.rows("SELECT * FROM \(table)") {
            let schedule: VolumeBackupRow = try VolumeBackupRow(row: row)
            var files: [VolumeBackupFile] = schedule.files
            for index in files.indices where files[index].at > now { files[index].at = now + Int64(-index) }
            try db.run(
                """
                UPDATE \(table) SET next_at = min(next_at, coalesce(?, next_at)), files = ?
                WHERE namespace = ? AND volume = ? AND rule = ?
                """,
                [
                    nextRun(schedule.rule.schedule, schedule.zoneRule),
                    String(decoding: try JSON.encodeExact(files), as: UTF8.self), schedule.volume.namespace,
                    schedule.volume.name, row.text("rule"),
                ])
        }
    }

    private func nextRun(_ schedule: String, _ zone: String) -> Int64? {
        guard let schedule = try? Schedule(schedule), let zone = ZoneRule(zone) else { return nil }
        return schedule.next(after: now, in: zone)?.milliseconds
    }
}
