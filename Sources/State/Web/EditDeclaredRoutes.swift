// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Keeps the routes in stored specs correct when something other than a deploy changes a route.
extension Applier {
    /// Writes a manual change of a declared route into the current release, as scaling does. A restart or an `update`
    /// then keeps the change, and the plan of the next `up` shows it.
    /// - Parameter spec: nil if the route was deleted.
    func followManualRoute(
        _ address: WebAddress, _ spec: WebRouteSpec?, in namespace: String, after outcome: Applied.Outcome
    ) throws -> Applied.Outcome {
        guard case .done(let effect) = outcome, effect != .unchanged,
            let key = try StateView(db: db).routeOwners(address).first(where: { $0.namespace == namespace }),
            let app = try appRow(key)
        else { return outcome }
        let services: [ServiceRow] = try serviceRows(key).filter { !$0.removed }
        let target: String = spec?.service ?? (services.count == 1 ? services[0].name : key.name)
        let declared: DeclaredRoute? = services.flatMap { $0.spec.routes ?? [] }.first { $0.webAddress == address }
        for service in services {
            var changed: ServiceSpec = service.spec
            var routes: [DeclaredRoute] = (changed.routes ?? []).filter { $0.webAddress != address }
            if var spec, let declared, spec.app == key.name, service.name == target {
                spec.service = target
                var route: DeclaredRoute = DeclaredRoute(address: address.description, spec: spec)
                if try StateMachine.level(db) >= .level9 { route.markManualAccess(replacing: declared) }
                routes.append(route)
                try putSpec(spec, of: address)
            }
            changed.setRoutes(routes)
            if changed != service.spec { try replaceSpec(of: service, by: changed) }
        }
        if try StateView(db: db).declaredRoutes(of: key)[address] == nil { try unmarkRoute(address, of: key) }
        try markRoutes(of: key)
        try touchApp(key)
        try recordRelease(key, release: app.release)
        touched.apps.insert(key)
        return outcome
    }

    /// Adds existing routes to the kept releases that ran with them, so that a rollback restores them instead of deleting them.
    /// - Parameter wanted: the routes that the app declares now.
    func adopt(_ routes: [WebRouteRow], of app: ObjectKey, wanted: [WebAddress: WebRouteSpec]) throws {
        guard !routes.isEmpty else { return }
        try editReleases(of: app) { services in
            var all: [[DeclaredRoute]] = services.map { $0.spec.routes ?? [] }
            var addresses: Set<String> = Set(all.joined().map { $0.address })
            var changed: Set<Int> = []
            for route in routes {
                var own: DeclaredRoute = DeclaredRoute(address: route.address.description, spec: route.spec)
                let name: String? = route.spec.service ?? wanted[route.address]?.service
                let only: Int? = services.count == 1 && route.spec.service == nil ? 0 : nil
                guard let index = services.firstIndex(where: { $0.name == name }) ?? only,
                    addresses.insert(own.address).inserted
                else { continue }
                own.spec.service = services[index].name
                all[index].append(own)
                changed.insert(index)
            }
            for index in changed { services[index].spec.setRoutes(all[index]) }
        }
    }

    /// Changes every declared route of a namespace that may name an app, in all kept releases.
    func editDeclaredRoutes(naming app: ObjectKey, _ edit: (WebRouteSpec) -> WebRouteSpec) throws {
        func edited(_ service: ServiceSpec) -> ServiceSpec {
            var result: ServiceSpec = service
            for (place, route) in (service.routes ?? []).enumerated() { result.routes?[place].spec = edit(route.spec) }
            return result
        }
        let rows: [Row] = try db.rows(
            """
            SELECT app FROM releases WHERE namespace = ?1 AND instr(services, ?2) > 0
            UNION SELECT app FROM release_notes WHERE namespace = ?1 AND instr(given_up, ?2) > 0 ORDER BY app
            """, [app.namespace, "\"app\":\"\(app.name)\""])
        for row in rows {
            let key: ObjectKey = ObjectKey(namespace: app.namespace, name: row.text("app"))
            for service in try serviceRows(key) where edited(service.spec) != service.spec {
                try replaceSpec(of: service, by: edited(service.spec))
                try touchApp(key)
                touched.apps.insert(key)
            }
            try editReleases(of: key) { services in
                for index in services.indices { services[index].spec = edited(services[index].spec) }
            }
        }
    }

    private func replaceSpec(of service: ServiceRow, by spec: ServiceSpec) throws {
        try db.run(
            "UPDATE specs SET spec = ? WHERE namespace = ? AND app = ? AND service = ? AND generation = ?",
            [try encodeText(spec), service.app.namespace, service.app.name, service.name, service.generation])
        noteService(service.app, service.name, .updated)
    }

    /// Changes the kept releases of an app, and those that it gave up.
    func editReleases(of app: ObjectKey, _ edit: (inout [ReleaseService]) -> Void) throws {
        for (table, column) in [("releases", "services"), ("release_notes", "given_up")] {
            let rows: [Row] = try db.rows(
                """
                SELECT release, \(column) AS services FROM \(table)
                WHERE namespace = ? AND app = ? AND \(column) IS NOT NULL ORDER BY release
                """, [app.namespace, app.name])
            for row in rows {
                var services: [ReleaseService] = try ReleaseService.all(row.text("services"))
                edit(&services)
                try db.run(
                    "UPDATE \(table) SET \(column) = ? WHERE namespace = ? AND app = ? AND release = ?",
                    [try encodeText(services), app.namespace, app.name, row.integer("release")])
            }
        }
    }
}

extension ServiceSpec {
    mutating func setRoutes(_ all: [DeclaredRoute]) {
        routes = all.isEmpty ? nil : all.sorted { $0.address < $1.address }
    }
}
