// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

// Web routes and their certificates.
extension Applier {
    /// Certificates of domains that have no route now.
    static let restingCertificatesMax = 200

    func putWebRoute(_ change: PutWebRoute) throws -> Applied.Outcome {
        let view = StateView(db: db)
        let address = change.address
        for goal in change.spec.goals {
            let key = ObjectKey(namespace: change.namespace, name: goal.app)
            guard let app = try appRow(key), !app.deleting else { return .refused(unknownApp(key)) }
            let sql: String = "SELECT 1 FROM services WHERE namespace = ? AND app = ? AND name = ? AND removed = 0"
            guard let service = goal.service, try db.row(sql, [key.namespace, key.name, service]) == nil
            else { continue }
            return .refused(
                Problem(
                    .notFound, "app `\(key)` has no service \(Validation.shown(service))",
                    hint: "run `hivemind app info \(key.argument)` to list its services"))
        }
        let known = try view.webRoute(address)
        if let problem = try view.refusal(ofDomain: address, in: change.namespace) { return .refused(problem) }
        if let known, known.spec == change.spec { return .done(try endKeptAccess(change) ? .changed : .unchanged) }
        if known == nil {
            let count = try db.row("SELECT count(*) AS n FROM web_routes")?.integer("n") ?? 0
            guard try allowsAnother(.routes, used: count, in: change.namespace, rows: "web_routes WHERE 1") else {
                return .refused(
                    Problem(
                        .conflict, "limit of \(count) routes reached",
                        hint: "delete a route: hivemind route rm"))
            }
            if address.match != nil, let problem = try refusalOfHeaders(in: change.namespace) {
                return .refused(problem)
            }
        }
        try db.run(
            """
            INSERT INTO web_routes (domain, path, namespace, app, spec, version, created_at) VALUES (?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (domain, path) DO UPDATE SET app = excluded.app, spec = excluded.spec, version = excluded.version
            """,
            [
                address.domain, address.storedPath, change.namespace, change.spec.app,
                String(decoding: try JSON.encodeExact(change.spec), as: UTF8.self), version, now.milliseconds,
            ])
        _ = try endKeptAccess(change)
        // Whoever changes a route has mended what kept its domain from a certificate, and need not wait for the next try.
        try db.run(
            """
            UPDATE web_certificates SET faults = 0, tried_at = 0
            WHERE fault IS NOT NULL AND (name = ? OR source = 'account')
            """, [address.domain])
        if let old = known?.spec.certificate, old != change.spec.certificate { try forgetCertificates() }
        return .done(known == nil ? .created : .changed)
    }

    private func refusalOfHeaders(in namespace: String) throws -> Problem? {
        let rows = "web_routes WHERE instr(path, '#') > 0"
        let count = try db.row("SELECT count(*) AS n FROM \(rows)")?.integer("n") ?? 0
        if try allowsAnother(.headerRoutes, used: count, in: namespace, rows: rows) { return nil }
        return Problem(
            .conflict,
            "limit of \(count) routes with header conditions reached",
            hint: "delete a route with `hivemind route rm`, or use separate domains or paths instead "
                + "of headers")
    }

    /// Of a route that is there.
    func putSpec(_ spec: WebRouteSpec, of address: WebAddress) throws {
        try db.run(
            "UPDATE web_routes SET app = ?, spec = ?, version = ? WHERE domain = ? AND path = ?",
            [
                spec.app, String(decoding: try JSON.encodeExact(spec), as: UTF8.self), version, address.domain,
                address.storedPath,
            ])
    }

    func removeWebRoute(_ change: WebRouteChange) throws -> Applied.Outcome {
        let arguments: StatementArguments = [change.address.domain, change.address.storedPath, change.namespace]
        guard try deleteRoutes(where: "domain = ? AND path = ? AND namespace = ?", arguments) else {
            return .refused(
                Problem(
                    .notFound, "no route `\(change.address)`",
                    hint: "run `hivemind route ls\(ObjectKey.flag(namespace: change.namespace))` to list the routes"))
        }
        try forgetCertificates()
        return .done(.changed)
    }

    /// An app that goes takes its routes with it, but for those that it shares with others: they get its part.
    func forgetRoutes(of app: ObjectKey) throws {
        let shared = try db.rows(
            """
            SELECT * FROM web_routes WHERE namespace = ? AND json_extract(spec, '$.shares') IS NOT NULL
            ORDER BY domain, path
            """, [app.namespace]
        ).map(WebRouteRow.init)
        for route in shared {
            if let rest = route.spec.without(app.name), rest != route.spec { try putSpec(rest, of: route.address) }
        }
        try db.run("DELETE FROM declared_routes WHERE namespace = ? AND app = ?", [app.namespace, app.name])
        try editDeclaredRoutes(naming: app) { $0.app == app.name ? $0 : $0.without(app.name) ?? $0 }
        if try deleteRoutes(where: "namespace = ? AND app = ?", [app.namespace, app.name]) { try forgetCertificates() }
    }

    /// Those of domains without a route. What an authority gave stays until it ends, since the route may come back and authorities
    /// give few in a week; so does one whose name server still shows a proof, until that is taken away.
    func forgetCertificates() throws {
        let uiHost: String = try StateView(db: db).servedUIHost() ?? ""
        let wildcard: String = try StateView(db: db).zoneWildcard() ?? ""
        let canWithdraw = try StateView(db: db).acme()?.dnsHook != nil
        try db.run(
            """
            DELETE FROM web_certificates WHERE source IN ('local', 'acme') AND name NOT IN (?, ?)
                AND name NOT IN (SELECT domain FROM web_routes) AND (open IS NULL OR ? = 0)
                AND (source = 'local' OR sealed IS NULL OR coalesce(ends_at, 0) <= ?)
            """, [uiHost, wildcard, canWithdraw ? 1 : 0, now.milliseconds])
        try db.run(
            """
            DELETE FROM web_certificates WHERE name IN (
                SELECT name FROM web_certificates
                WHERE source = 'acme' AND name NOT IN (?, ?) AND name NOT IN (SELECT domain FROM web_routes)
                ORDER BY ends_at DESC, name LIMIT -1 OFFSET ?)
            """, [uiHost, wildcard, Self.restingCertificatesMax])
        try db.run(
            """
            DELETE FROM web_certificates WHERE source = 'given' AND name NOT IN (
                SELECT namespace || '/' || json_extract(spec, '$.certificate') FROM web_routes
                WHERE json_extract(spec, '$.certificate') IS NOT NULL)
            """)
        try db.run("DELETE FROM web_certificate_times WHERE name NOT IN (SELECT name FROM web_certificates)")
        try deleteOrphanedRenewals()
    }

    func putWebCertificate(_ row: WebCertificateRow) throws -> Applied.Outcome {
        let isOfDomain = row.source == .local || row.source == .acme
        // Its last route may have gone while it was made, or while its name server showed a proof.
        let isResting =
            try isOfDomain && db.row("SELECT 1 FROM web_routes WHERE domain = ? LIMIT 1", [row.name]) == nil
            && StateView(db: db).servedUIHost() != row.name && StateView(db: db).zoneWildcard() != row.name
        let isOfUse = row.source == .acme && row.sealed != nil && (row.endsAt ?? now) > now
        if isResting, row.open == nil, !isOfUse {
            try db.run("DELETE FROM web_certificates WHERE name = ?", [row.name])
            let isChange = db.changesCount > 0
            try db.run("DELETE FROM web_certificate_times WHERE name = ?", [row.name])
            try deleteOrphanedRenewals()
            return .done(isChange ? .changed : .unchanged)
        }
        try noteCertificate(row)
        try db.run(
            """
            INSERT INTO web_certificates VALUES (?, ?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (name) DO UPDATE SET source = excluded.source, sealed = excluded.sealed, open = excluded.open,
                ends_at = excluded.ends_at, fault = excluded.fault, faults = excluded.faults, tried_at = excluded.tried_at
            """,
            [
                row.name, row.source.rawValue, row.sealed, row.open, row.endsAt?.milliseconds, row.fault, row.faults,
                row.triedAt.milliseconds,
            ])
        try db.run(
            "INSERT OR REPLACE INTO web_certificate_times VALUES (?, ?, ?)",
            [row.name, row.startsAt?.milliseconds, row.retryAt?.milliseconds])
        try putRenewal(of: row)
        if isResting || row.source == .given { try forgetCertificates() }
        return .done(.changed)
    }

    func setWebFronts(_ change: SetWebFronts) throws -> Applied.Outcome {
        guard try StateView(db: db).webFronts() != change.fronts ?? WebFronts() else { return .done(.unchanged) }
        if let fronts = change.fronts, !fronts.isEmpty {
            try db.run(
                "INSERT INTO settings VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
                [WebTables.fronts, String(decoding: try JSON.encodeExact(fronts), as: UTF8.self)])
        } else {
            try db.run("DELETE FROM settings WHERE name = ?", [WebTables.fronts])
        }
        return .done(.changed)
    }

    func setACME(_ change: SetACME) throws -> Applied.Outcome {
        // Another authority does not know the account, and has refused nothing. What the one before gave serves until it has.
        let before = try StateView(db: db).acme()
        let isOther = before != nil && change.settings != nil && before?.directory != change.settings?.directory
        try db.run(
            "UPDATE web_certificates SET faults = 0, tried_at = 0 WHERE fault IS NOT NULL OR (? AND source = 'acme')",
            [isOther])
        try db.run("UPDATE web_certificate_times SET retry_at = NULL")
        try updateACMEAccount(from: before, to: change.settings)
        guard let settings = change.settings else {
            try db.run("DELETE FROM settings WHERE name = ?", [WebTables.acme])
            try forgetCertificates()
            return .done(.changed)
        }
        try db.run(
            "INSERT INTO settings VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
            [WebTables.acme, String(decoding: try JSON.encodeExact(settings), as: UTF8.self)])
        try forgetCertificates()
        return .done(.changed)
    }
}

extension StateView {
    public func refusal(ofDomain address: WebAddress, in namespace: String) throws -> Problem? {
        if let problem = try refusal(ofReserved: address) { return problem }
        guard let other = try owner(of: address, besides: namespace) else { return nil }
        let isSame = other.domain == address.domain
        return Problem(
            .conflict,
            "domain `\(address.domain)` belongs to namespace `\(other.namespace)`"
                + (isSame ? "" : ", which has `\(other.domain)`"),
            hint: "choose another domain for namespace `\(namespace)`"
        ).about(Problem.Subject(kind: "domain", name: address.domain), ownedBy: .namespace(other.namespace))
    }

    /// Whoever has a domain keeps it: another namespace could else take its visitors. A wildcard has those right below it, too, also
    /// for paths that their own routes are not for.
    /// - Returns: a domain that stands in the way, and whose it is.
    private func owner(
        of address: WebAddress, besides namespace: String
    ) throws -> (domain: String, namespace: String)? {
        let rows = try db.rows("SELECT DISTINCT namespace FROM web_routes WHERE domain = ?", [address.domain])
        let same: [String] = rows.map { $0.text("namespace") }
        if let other = same.first(where: { $0 != namespace }) { return (domain: address.domain, namespace: other) }
        // What it has it may change.
        guard same.isEmpty else { return nil }
        let row = try db.row(
            """
            SELECT domain, namespace FROM web_routes
            WHERE namespace <> ? AND (domain = ? OR (? AND '*' || substr(domain, instr(domain, '.')) = ?))
            ORDER BY domain LIMIT 1
            """, [namespace, address.wildcard, address.isWildcard, address.wildcard])
        guard let row else { return nil }
        return (domain: row.text("domain"), namespace: row.text("namespace"))
    }
}
