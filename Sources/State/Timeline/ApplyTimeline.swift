// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// What happened and who did it, for people.
extension Applier {
    static let timelineKept = 20_000

    func recordActs(_ change: RecordActs) throws -> Applied.Outcome {
        for (sub, act) in change.acts.enumerated() {
            try audit(act, sub: sub)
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

    /// Notes what nobody did.
    /// - Parameter app: nil for the one of that name.
    func happened(
        _ kind: StateEvent.Kind, _ key: ObjectKey, _ what: String, app: String? = nil, detail: String? = nil
    ) throws {
        happenings += 1
        try insert(
            sub: happenings - 1, at: now, kind: kind.rawValue, namespace: kind == .node ? "" : key.namespace,
            name: key.name, app: kind == .node ? nil : app ?? key.name, what: what,
            detail: detail.map { String($0.prefix(500)) })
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
            app: route?.optionalText("target"), what: what, detail: detail)
    }

    private func insert(
        sub: Int, at: Timestamp, kind: String, namespace: String, name: String, app: String?, what: String,
        detail: String?
    ) throws {
        try db.run(
            "INSERT INTO timeline VALUES (?, ?, ?, ?, ?, ?, ?, NULL, ?, ?, 1) ON CONFLICT DO NOTHING",
            [version, sub, at.milliseconds, kind, namespace, name, app, what, detail])
    }

    /// Now and then: finding what is too old takes a look at what is not.
    static func trimTimeline(_ db: Database) throws {
        // The old audit records in the timeline stay.
        let history = SharedHistory(
            rows: "timeline WHERE actor IS NULL", order: ("log_index", "sub"), kept: timelineKept)
        try history.trim(db) { row, _ in
            try db.run(
                "DELETE FROM timeline WHERE log_index = ? AND sub = ?", [row.integer("log_index"), row.integer("sub")])
        }
        try AuditTable.trim(db)
    }
}
