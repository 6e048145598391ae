// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

extension StateView {
    /// Adds the logins and address lists that are in force to the routes of a rollback that lack them.
    /// - Returns: a warning for each such route.
    public func keepAccess(in specs: inout [ServiceSpec], of key: ObjectKey) throws -> [String] {
        guard try StateMachine.level(db) >= .level9, !specs.isEmpty else { return [] }
        let present: [DeclaredRoute] = try services(of: key).flatMap { $0.spec.routes ?? [] }
        let rows: [WebRouteRow] = try webRoutes(to: key).filter { $0.app == key }
        let manual: [DeclaredRoute] = rows.map { DeclaredRoute(address: $0.address.description, spec: $0.spec) }
            .filter { route in !present.contains { $0.address == route.address } }
        var notes: [String] = []
        for row in rows {
            let (address, now): (String, WebRouteSpec) = (row.address.description, row.spec)
            let old: DeclaredRoute? = present.first { $0.address == address }
            let remaining: [DeclaredRoute] = specs.flatMap { $0.routes ?? [] } + (old == nil ? [] : manual)
            let wildcard: String = row.address.wildcard + address.dropFirst(row.address.domain.count)
            guard let taker = Self.taker(of: address, in: remaining) ?? Self.taker(of: wildcard, in: remaining),
                try taker.address == address || (now.hasLogin || now.allow != nil) && routeOwners(row.address) == [key]
            else { continue }
            let index: Int = specs.firstIndex { $0.name == taker.spec.service ?? now.service } ?? 0
            var route: DeclaredRoute = taker
            // The rollback of a failed deploy removes the login service that came with it. The site must work as before.
            let login: ServiceRow? = try ForwardAuth(now, in: row.namespace).flatMap(service(behind:))
            if !route.spec.hasLogin, login?.removed != true {
                (route.spec.users, route.keepsUsers) = (now.users, old?.keepsUsers)
                (route.spec.forwardAuth, route.keepsForwardAuth) = (now.forwardAuth, old?.keepsForwardAuth)
                route.spec.forwardAuthHeaders = now.forwardAuthHeaders
            }
            if route.spec.allow == nil { (route.spec.allow, route.keepsAllow) = (now.allow, old?.keepsAllow) }
            if route.spec.public == true { route.spec.public = now.public }
            guard route.spec != taker.spec else { continue }
            (route.address, route.spec.service, route.spec.shares) = (address, specs[index].name, nil)
            let others: [DeclaredRoute] = (specs[index].routes ?? []).filter { $0.address != address }
            specs[index].setRoutes(others + [route])
            let reset: FixAction = FixAction(
                .routeCreate, [address], namespace: key.namespace, options: [("reset", ""), ("app", key.name)])
            notes.append("\(address) keeps its login or address list; to remove it: \(reset.command)")
        }
        return notes
    }

    /// The same route, or the nearest one above it, which would get its requests.
    private static func taker(of address: String, in routes: [DeclaredRoute]) -> DeclaredRoute? {
        routes.filter { "\(address)/".hasPrefix("\($0.address)/") || address.hasPrefix("\($0.address)#") }
            .max { $0.address < $1.address }
    }
}

// Maintains `WebRouteRow.keptAccess`. From feature level 9 on.
extension Applier {
    /// Deletes routes without opening those that inherit from them.
    /// - Returns: whether any route matched the SQL condition.
    func deleteRoutes(where condition: String, _ arguments: StatementArguments) throws -> Bool {
        let view: StateView = StateView(db: db)
        let sql: String = "SELECT 1 FROM web_routes WHERE \(condition) AND \(WebRouteRow.isProtected)"
        let protects: Bool = try StateMachine.level(db) >= .level9 && db.row(sql, arguments) != nil
        let before: RouteInheritance? = protects ? try RouteInheritance(view) : nil
        try db.run("DELETE FROM web_routes WHERE \(condition)", arguments)
        guard let before else { return db.changesCount > 0 }
        let after: RouteInheritance = try RouteInheritance(view)
        for row in try view.webRoutes() where !row.staysPublic {
            let (old, new): (RouteAccess, RouteAccess) = (try before.inherited(by: row), try after.inherited(by: row))
            if new.filled(from: old) != new { try keep(old, for: row.address) }
        }
        return true
    }

    /// Ends the kept access that a written route replaces: its own if `public` overrides it, and what it had left behind.
    /// - Returns: whether any ended.
    func endKeptAccess(_ change: PutWebRoute) throws -> Bool {
        guard try StateMachine.level(db) >= .level9 else { return false }
        try db.run(
            """
            UPDATE web_routes SET kept_access = NULL WHERE kept_access IS NOT NULL AND namespace = ?1 AND (
                domain = ?3 AND path = ?4 AND (?2 OR NOT ?2 AND kept_access = '{}')
                OR kept_access != '{}'
                AND coalesce(json_extract(kept_access, '$.usersFrom'), ?5) = ?5
                AND coalesce(json_extract(kept_access, '$.allowFrom'), ?5) = ?5)
            """,
            [
                change.namespace, change.spec.public, change.address.domain, change.address.storedPath,
                change.address.description,
            ])
        return db.changesCount > 0
    }

    /// A preview that stayed public through an upgrade gets production's login with its next release.
    func closePreview(_ app: ObjectKey) throws {
        guard try StateMachine.level(db) >= .level9, app.namespace.hasPrefix("preview-"),
            try StateView(db: db).productionApps()[app.namespace] != nil
        else { return }
        try db.run(
            "UPDATE web_routes SET kept_access = NULL WHERE namespace = ? AND kept_access = '{}'", [app.namespace])
    }

    func keep(_ access: RouteAccess, for address: WebAddress) throws {
        try db.run(
            "UPDATE web_routes SET kept_access = ? WHERE domain = ? AND path = ?",
            [String(decoding: try JSON.encodeExact(access), as: UTF8.self), address.domain, address.storedPath])
    }
}
