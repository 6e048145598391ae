// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// Changes the cluster domain. Nil leaves a field as it is.
///
/// Even without a change, it ends the pause after failed certificate orders for names below the domain.
public struct SetDomain: Hashable, Codable, Sendable {
    /// The kind of the records that hold logins at `ClusterDomain.uiHost`.
    public static let loginKind: String = "ui_login"

    /// Validated. An empty name removes the domain with its settings.
    public var name: String?
    public var servesUI: Bool?
    public var servesDNS: Bool?

    public init(name: String? = nil, servesUI: Bool? = nil, servesDNS: Bool? = nil) {
        self.name = name
        self.servesUI = servesUI
        self.servesDNS = servesDNS
    }
}

extension Applier {
    func setDomain(_ change: SetDomain) throws -> Applied.Outcome {
        let view: StateView = StateView(db: db)
        let old: ClusterDomain? = try view.clusterDomain()
        let oldHost: String? = try view.servedUIHost()
        let name: String = change.name ?? old?.name ?? ""
        var new: ClusterDomain = ClusterDomain(name: name)
        new.servesUI = change.servesUI ?? old?.servesUI ?? false
        new.servesDNS = change.servesDNS ?? old?.servesDNS ?? false
        if name.isEmpty {
            guard change.servesUI != true, change.servesDNS != true else {
                return .refused(
                    Problem(
                        .conflict, "the cluster has no domain to serve",
                        hint: "set one: hivemind cluster set --domain apps.example.com"))
            }
            guard old != nil else { return .done(.unchanged) }
            try db.run("DELETE FROM settings WHERE name = 'domain'")
        } else {
            if new.servesUI, new.uiHost != oldHost, let problem = try refusal(ofUIAt: new.uiHost) {
                return .refused(problem)
            }
            try db.run(
                """
                UPDATE web_certificates SET faults = 0, tried_at = 0
                WHERE fault IS NOT NULL AND substr('.' || name, -length(?1)) = ?1
                """, [".\(name)"])
            guard new != old || db.changesCount > 0 else { return .done(.unchanged) }
            try db.run(
                "INSERT OR REPLACE INTO settings VALUES ('domain', ?)",
                [String(decoding: try JSON.encodeExact(new), as: UTF8.self)])
        }
        guard try view.servedUIHost() != oldHost else { return .done(.changed) }
        // Whoever gets the old name next would receive the browsers' logins.
        try deleteRecords(where: "kind = ?", [SetDomain.loginKind])
        try forgetCertificates()
        return .done(.changed)
    }

    private func refusal(ofUIAt host: String) throws -> Problem? {
        let sql: String = """
            SELECT namespace FROM web_routes WHERE domain = ?1
            UNION SELECT namespace FROM declared_routes WHERE domain = ?1 ORDER BY 1 LIMIT 1
            """
        guard let namespace = try db.row(sql, [host])?.text("namespace") else { return nil }
        return Problem(
            .conflict, "cannot serve the web UI at `\(host)`: namespace `\(namespace)` has a route for that name",
            hint: "choose another name for the web UI")
    }
}

extension StateView {
    public func clusterDomain() throws -> ClusterDomain? {
        guard let text = try db.row("SELECT value FROM settings WHERE name = 'domain'")?.text("value")
        else { return nil }
        return try JSON.decodeExact(ClusterDomain.self, from: Data(text.utf8))
    }

    /// The name at which the web proxy serves the web UI; nil if it does not.
    public func servedUIHost() throws -> String? {
        guard let domain = try clusterDomain(), domain.servesUI else { return nil }
        return domain.uiHost
    }

    /// All that the web proxy serves, by address: the routes, and a row for the web UI.
    public func servedRoutes() throws -> [WebRouteRow] {
        let routes: [WebRouteRow] = try webRoutes()
        guard let host = try servedUIHost() else { return routes }
        // A restore can bring routes for that name from a cluster that had another domain.
        let others: [WebRouteRow] = routes.filter { $0.address.domain != host }
        return (others + [WebRouteRow(uiHost: host)]).sorted { $0.address < $1.address }
    }

    /// A route that is older than the domain keeps the name until the web UI needs it.
    func refusal(ofReserved address: WebAddress) throws -> Problem? {
        guard let domain = try clusterDomain(), address.domain == domain.uiHost else { return nil }
        let sql: String = "SELECT 1 FROM web_routes WHERE domain = ? LIMIT 1"
        if !domain.servesUI, try db.row(sql, [address.domain]) != nil { return nil }
        return Problem(
            .conflict, "`\(address.domain)` is reserved for the web UI of the cluster", hint: "choose another name")
    }
}
