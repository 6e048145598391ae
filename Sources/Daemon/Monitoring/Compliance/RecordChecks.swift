// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
internal import FeatureAPI
internal import Model
internal import Store

// The checks of backups, image scans and the audit log. Pure.
extension ComplianceFacts {
    func checkBackups(_ report: inout ReportBuilder) {
        report.check("backups.cluster", "The cluster state was backed up within 7 days", [cluster]) { (id: String) in
            let limit: Timestamp = now + -7 * Self.day
            guard !hasRecentBackup else { return [] }
            let fix: Fix = Fix(
                "Back up the cluster state regularly, and store the file on another machine.",
                [command(["cluster", "backup", "export", "cluster-\(index).backup"])])
            let isKnown: Bool = retention.prunedThrough.map { $0 < limit } ?? true
            let evidence: String = "the audit log\(isKnown ? "" : " is incomplete and") has no backup since \(limit)"
            return [Finding(.medium, "cluster \(id)", evidence, fix: fix, status: isKnown ? .failed : .unknown)]
        }
        let schedules: [ObjectKey: [VolumeBackupRow]] = Dictionary(grouping: volumeBackups, by: \.volume)
        report.check("backups.volumes", "Every volume has a backup schedule that works", volumes) {
            (volume: VolumeRow) in
            if let rows = schedules[volume.key] { return rows.flatMap { schedule($0) } }
            let words: [String] = ["volume", "backup", volume.key.name, "--namespace", volume.key.namespace]
            let fix: Fix = Fix(
                "Schedule backups. Replace /var/backups with another disk, a bucket or a restic repository.",
                [command(words + ["--schedule", "@daily", "--to", "/var/backups", "--now"])])
            return [Finding(.medium, Self.subject(volume.key), "it has no backup schedule", fix: fix)]
        }
        report.check("backups.databases", "Every database has backups that work", databases) { (risk: DataRisk) in
            guard risk.warning != nil || risk.ifAllDie.amount == .everything else { return [] }
            let fix: Fix = Fix("Back up the database to a bucket that works.", [risk.hint], isManual: true)
            let subject: String = "database \(risk.namespace)/\(risk.name)"
            return [
                Finding(risk.warning == nil ? .medium : .high, subject, risk.warning ?? "it has no backup", fix: fix)
            ]
        }
    }

    private static func subject(_ volume: ObjectKey) -> String { "volume \(volume.namespace)/\(volume.name)" }

    private func schedule(_ row: VolumeBackupRow) -> [Finding] {
        let rule: VolumeBackupRule = row.rule
        var words: [String] = ["volume", "backup", row.volume.name, "--namespace", row.volume.namespace]
        words += ["--schedule", rule.schedule, "--to", rule.directory]
        if let keep = rule.retention.chosen { words += ["--keep", "\(keep)"] }
        if let zone = rule.zone { words += ["--zone", zone] }
        if rule.isOfCluster { words = ["cluster", "backup"] }
        var fix: Fix = Fix("Remove the cause, if there is one, and run the backup now.", [command(words + ["--now"])])
        if rule.before != nil || rule.after != nil {
            // The hooks may contain passwords, so the report does not repeat them.
            fix.summary += " Add the schedule's --before and --after commands."
            fix.isManual = true
        }
        let subject: String = Self.subject(row.volume)
        let backup: String = "the backup to `\(rule.directory)`"
        if let reason = row.reason { return [Finding(.high, subject, "\(backup) failed: \(reason.message)", fix: fix)] }
        guard let due = row.nextAt else {
            fix.summary =
                "Restore the deleted volume, or resume the schedule. New backups then replace the old ones. "
                + fix.summary
            fix.isManual = true
            let evidence: String = "\(backup) is suspended, because an earlier volume of this name was deleted"
            return [Finding(.high, subject, evidence, fix: fix)]
        }
        if let start = row.runningSince {
            if now - start > Self.day {
                let evidence: String = "\(backup) started at \(start) and has not reported a result"
                return [Finding(.high, subject, evidence, fix: fix, status: .unknown)]
            }
        } else if now - due > 3_600_000 {
            return [Finding(.high, subject, "\(backup) has been due since \(due)", fix: fix)]
        }
        guard row.files.isEmpty else { return [] }
        return [Finding(.medium, subject, "\(backup) has not run yet", fix: fix, status: .unknown)]
    }

    func checkScans(_ report: inout ReportBuilder) {
        let id: String = "scans.vulnerabilities"
        let title: String = "A current scan finds no vulnerability in the images in use"
        switch scans {
        case .success(let all): report.check(id, title, all.filter { !$0.usedBy.isEmpty }) { scan($0) }
        case .failure(let error):
            let fix: Fix = Fix("Remove the cause, and create the report again.", [], isManual: true)
            let evidence: String = "cannot read the scans: \(error.reason)"
            report.check(id, title, [cluster]) {
                [Finding(.high, "cluster \($0)", evidence, fix: fix, status: .unknown)]
            }
        }
    }

    /// An old scan that found vulnerabilities is a failure, and an old scan that found none is unknown.
    private func scan(_ image: ImageScan) -> [Finding] {
        let subject: String = "image \(image.image)"
        let users: String =
            image.usedBy.prefix(3).joined(separator: ", ") + (image.usedBy.count > 3 ? " and others" : "")
        let reference: String = image.digest.map { "\(image.image.prefix { $0 != "@" })@\($0)" } ?? image.image
        // A use reads `app NAMESPACE/NAME`. The namespace decides whose image and registry login the scan takes.
        let user: Substring = image.usedBy.first?.split(separator: " ").last ?? ""
        let namespace: String = image.owner ?? String(user.prefix { $0 != "/" })
        let again: String = command(["image", "scan", reference, "--namespace", namespace])
        var found: [Finding] = []
        if let result = image.result, let counts = result.counts.text() {
            let worst: ComplianceReport.Severity =
                result.counts.critical > 0
                ? .critical : result.counts.high > 0 ? .high : result.counts.medium > 0 ? .medium : .low
            let fix: Fix = Fix(
                "List the fixed versions, rebuild the image with them, and deploy it with `app update --image`.",
                [again],
                isManual: true)
            found.append(
                Finding(worst, subject, "the scan of \(result.scannedAt) found \(counts); used by \(users)", fix: fix))
        }
        let reason: String
        switch image.status {
        case .clean, .vulnerable: return found
        case .unscanned where image.result != nil:
            let fix: Fix = Fix(
                "Check the image's software in another way, or rebuild the image with its package metadata.", [],
                isManual: true)
            let evidence: String = "the scanner recognised no packages; used by \(users)"
            return [Finding(.low, subject, evidence, fix: fix, status: .unknown)]
        case .unscanned: reason = "it was never scanned"
        case .outdated: reason = "the vulnerability database of its last scan is too old"
        case .failed: reason = "its last scan failed: \(image.error ?? "no reason was given")"
        }
        let setUp: [String] = hasScanner ? [] : ["hivemind image scanner set --every 24h"]
        let fix: Fix = Fix("Scan the image with a current vulnerability database.", setUp + [again])
        return found + [Finding(.high, subject, "\(reason); used by \(users)", fix: fix, status: .unknown)]
    }

    func checkAudit(_ report: inout ReportBuilder) {
        let targets: [LogTargetView] = logTargets.filter { $0.audit == true }
        report.check("audit.retention", "The audit log is copied to a log server", [cluster]) { (id: String) in
            guard !targets.contains(where: \.namespaces.isEmpty) else { return [] }
            let fix: Fix = Fix(
                "Enter the URL of a log server on standard input. `audit export` saves the existing entries.",
                ["hivemind log-target create audit --audit --to -"], isManual: true)
            let evidence: String =
                "no log target receives the whole audit log" + (retention.text.map { "; \($0)" } ?? "")
            return [Finding(retention.text == nil ? .medium : .high, "cluster \(id)", evidence, fix: fix)]
        }
        report.check("audit.delivery", "The audit log's targets receive it", targets) { (target: LogTargetView) in
            let subject: String = "log-target \(target.name)"
            let fix: Fix = Fix(
                "Repair the log server, and test it. The waiting entries are then sent automatically.",
                [command(["log-target", "test", target.name])], isManual: true)
            guard let progress = target.nodes.first else {
                return [
                    Finding(.medium, subject, "the leader has not reported its progress", fix: fix, status: .unknown)
                ]
            }
            if let error = progress.error { return [Finding(.high, subject, error, fix: fix)] }
            guard progress.lostLines + progress.refusedLines > 0 else { return unconfirmed(target, progress, fix) }
            let evidence: String =
                "it rejected \(progress.refusedLines) entries, and up to \(progress.lostLines) were pruned before it had them"
            let export: Fix = Fix(
                "Export the entries that remain. To reset the counters, delete the target and add it again.",
                ["hivemind audit export audit.jsonl"], isManual: true)
            return [Finding(.medium, subject, evidence, fix: export)]
        }
    }

    /// The absence of an error does not show that a target receives the entries.
    private func unconfirmed(_ target: LogTargetView, _ progress: LogTargetProgress, _ repair: Fix) -> [Finding] {
        let subject: String = "log-target \(target.name)"
        if target.kind == .syslogUDP {
            var words: [String] = ["log-target", "create", target.name, "--audit", "--to", "-"]
            for namespace in target.namespaces { words += ["--namespace", namespace] }
            let fix: Fix = Fix("Enter a URL without UDP on standard input.", [command(words)], isManual: true)
            return [Finding(.medium, subject, "UDP does not show whether entries arrive", fix: fix, status: .unknown)]
        }
        // A target for the whole log gets at least the entry about its own creation.
        guard progress.sentAt == nil, target.namespaces.isEmpty else { return [] }
        return [Finding(.medium, subject, "it has not received an entry yet", fix: repair, status: .unknown)]
    }
}
