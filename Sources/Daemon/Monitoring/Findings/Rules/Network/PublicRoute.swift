// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports the routes that an upgrade left without the login or the address list of their domain.
enum PublicRoute {
    static func find(_ facts: Facts) throws -> [Finding] {
        let rows: [WebRouteRow] = try facts.apps.flatMap { app in
            try facts.routeRows(to: app.app.key).filter { $0.staysPublic && $0.app == app.app.key }
        }
        guard !rows.isEmpty else { return [] }
        let inheritance: RouteInheritance = try RouteInheritance(facts.state)
        return try rows.compactMap { row in
            let missing: RouteAccess = try inheritance.inherited(by: row)
            guard let origin = missing.usersFrom ?? missing.allowFrom else { return nil }
            let address: String = row.address.description
            let close = FixAction(.routeCreate, [address], namespace: row.app.namespace, options: [("no-public", "")])
            return Finding(
                "route_public", Finding.Object("route", namespace: row.namespace, name: address),
                "route `\(address)` lacks the \(missing.usersFrom == nil ? "address list" : "login") of `\(origin)`",
                severity: .warning, fix: "close it, or confirm it with --public (`public: true` in a Compose file)",
                command: "\(close)")
        }
    }
}
