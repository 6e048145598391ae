// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// What happened and who did it, for people. Kept from feature level 5 on.
extension Applier {
    static let timelineKept = 20_000

    func recordActs(_ change: RecordActs) throws -> Applied.Outcome {
        let level = try StateMachine.level(db)
        guard level >= .level5 else { return .refused(LevelGap(.level5, since: level, []).problem) }
        for (sub, act) in change.acts.enumerated() {
            if level >= .level6 {
                try audit(act, sub: sub)
            } else {
                try insert(
                    sub: sub, at: act.at, kind: act.kind, namespace: act.namespace, name: act.name,
                    app: try app(of: act), actor: act.actor, what: act.what,
                    detail: nil, times: act.times)
            }
            for index in act.writes ?? [] { try noteAuthor(act.actor, ofCommand: index) }
        }
        return .done(.changed)
    }

    func app(of act: Act) throws -> String? {
        if let app = act.app { return app }
        return switch act.kind {
        // What it was asked for by may be its former name by now.
        case "app": try presentName(of: ObjectKey(namespace: act.namespace, name: act.name))
        case "task", "exec": try taskHead(TaskID(act.name))?.app.name
        default: nil
        }
    }

    /// Notes what nobody did. Nothing below feature level 5.
    /// - Parameter app: nil for the one of that name.
    func happened(
        _ kind: StateEvent.Kind, _ key: ObjectKey, _ what: String, app: String? = nil, detail: String? = nil
    ) throws {
        guard try StateMachine.level(db) >= .level5 else { return }
        happenings += 1
        try insert(
            sub: happenings - 1, at: now, kind: kind.rawValue, namespace: kind == .node ? "" : key.namespace,
            name: key.name, app: kind == .node ? nil : app ?? key.name, actor: nil, what: what,
            detail: detail.map { String($0.prefix(500)) }, times: 1)
    }

    /// Notes what is new about a certificate, before it is written down. The same refusal again is no news.
    func noteCertificate(_ row: WebCertificateRow) throws {
        guard row.source == .local || row.source == .acme || row.source == .account else { return }
        let old = try db.row("SELECT * FROM web_certificates WHERE name = ?", [row.name])
        let sealed: String? = old?.optionalText("sealed")
        let what: String
        var detail: String
        if row.source != .account, row.sealed != nil, row.sealed != sealed {
            what = sealed != nil && old?.text("source") == row.source.rawValue ? "renewed" : "issued"
            detail =
                row.source == .acme
                ? "by the public certificate authority"
                : "by the cluster's certificate authority"
            if let end = row.endsAt { detail += ", valid until \(end)" }
        } else if let fault = row.fault, fault != old?.optionalText("fault") {
            what = "refused"
            detail = String(fault.prefix(500))
        } else {
            return
        }
        let route = try db.row(
            """
            SELECT namespace, nullif(json_extract(spec, '$.app'), '') AS target FROM web_routes WHERE domain = ?
            ORDER BY namespace, target LIMIT 1
            """, [row.name])
        happenings += 1
        try insert(
            sub: happenings - 1, at: now, kind: "certificate", namespace: route?.text("namespace") ?? "",
            name: row.name,
            app: route?.optionalText("target"), actor: nil, what: what, detail: detail, times: 1)
    }

    private func insert(
        sub: Int, at: Timestamp, kind: String, namespace: String, name: String, app: String?, actor: String?,
        what: String, detail: String?, times: Int
    ) throws {
        try db.run(
            "INSERT INTO timeline VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
            [version, sub, at.milliseconds, kind, namespace, name, app, actor, what, detail, times])
    }

    /// Now and then: finding what is too old takes a look at what is not.
    static func trimTimeline(_ db: Database) throws {
        let level = try StateMachine.level(db)
        guard level >= .level5 else { return }
        // From level 6 on the timeline gets no more audit records, and keeps those that it has.
        if level >= .level7 {
            let history = SharedHistory(
                rows: "timeline WHERE actor IS NULL", order: ("log_index", "sub"), kept: timelineKept)
            try history.trim(db) { row, _ in
                try db.run(
                    "DELETE FROM timeline WHERE log_index = ? AND sub = ?",
                    [row.integer("log_index"), row.integer("sub")])
            }
            return try AuditTable.trim(db)
        }
        try db.run(
            """
            DELETE FROM timeline WHERE (?2 OR actor IS NULL) AND log_index <= (
                SELECT log_index FROM timeline ORDER BY log_index DESC, sub DESC LIMIT 1 OFFSET ?1)
            """, [Self.timelineKept, level < .level6])
        if level >= .level6 { try AuditTable.trim(db) }
    }
}
