// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Makes the web routes match `ServiceSpec.routes` of the current release (ADR 42).
extension Applier {
    /// Rejects a release whose routes cannot all be written, and marks those that have to change.
    /// The services must be written already.
    func claimRoutes(of key: ObjectKey) throws -> Problem? {
        try closePreview(key)
        let pending: [WebAddress] = try markRoutes(of: key)
        guard !pending.isEmpty else { return nil }
        var problem: Problem?
        try db.inSavepoint {
            problem = try writeRoutes(pending, of: key)
            return .rollback
        }
        return problem
    }

    /// - Returns: the addresses whose route differs from the release.
    @discardableResult
    func markRoutes(of key: ObjectKey) throws -> [WebAddress] {
        let view: StateView = StateView(db: db)
        let wanted: [WebAddress: WebRouteSpec] = try view.declaredRoutes(of: key)
        let owned: Set<WebAddress> = Set(try view.ownedRoutes(of: key))
        var pending: [WebAddress] = []
        var manual: [WebRouteRow] = []
        for address in owned.union(wanted.keys).sorted() {
            let known: WebRouteRow? = try view.webRoute(address)
            // A superseded release declared it, and it was never written.
            if wanted[address] == nil, known?.app != key {
                try unmarkRoute(address, of: key)
                continue
            }
            if let known, known.app == key, !owned.contains(address) { manual.append(known) }
            let isPending: Bool = known == nil || known?.app != key || known?.spec != wanted[address]
            if isPending { pending.append(address) }
            try db.run(
                "INSERT OR REPLACE INTO declared_routes VALUES (?, ?, ?, ?, ?)",
                [key.namespace, key.name, address.domain, address.storedPath, isPending])
        }
        try adopt(manual, of: key, wanted: wanted)
        return pending
    }

    /// Writes the pending routes whose time has come. Runs after every command that touches an app.
    func advanceRoutes() throws {
        for key in touched.apps.sorted() {
            let pending: [WebAddress] = try StateView(db: db).ownedRoutes(of: key, onlyPending: true)
            // A route that is rejected now stays pending, and the deploy's operation reports it.
            if !pending.isEmpty { _ = try writeRoutes(try due(among: pending, of: key), of: key) }
        }
    }

    private func due(among pending: [WebAddress], of key: ObjectKey) throws -> [WebAddress] {
        guard let rollout = try currentRollout(key) else { return [] }
        if rollout.state == .succeeded || rollout.state == .rolledBack { return pending }
        let view: StateView = StateView(db: db)
        let wanted: [WebAddress: WebRouteSpec] = try view.declaredRoutes(of: key)
        let waiting: Set<String> = try servicesBehindRelease(of: key)
        let isCanary: Bool = try guide(of: rollout)?.canary != nil
        return try pending.filter { address in
            guard let spec = wanted[address] else { return !isCanary && waiting.isEmpty }
            // A new domain takes no requests from another route. Writing it now reserves it and orders its certificate.
            let sql: String = "SELECT 1 FROM web_routes WHERE domain IN (?, ?) LIMIT 1"
            if try db.row(sql, [address.domain, address.wildcard]) == nil { return true }
            return !isCanary
                && spec.goals.allSatisfy { goal in
                    goal.app != key.name || (goal.service.map { !waiting.contains($0) } ?? waiting.isEmpty)
                }
        }
    }

    /// The services that have no ready task of the release, or still have tasks of another release in service.
    private func servicesBehindRelease(of key: ObjectKey) throws -> Set<String> {
        let quiet = try StateView(db: db).quietGenerations(of: key)
        let groups: [Row] = try db.rows(
            """
            SELECT service, generation, max(ready != 0 OR state = 'stopped') AS serves FROM tasks
            WHERE namespace = ? AND app = ? AND goal = 'run' GROUP BY service, generation
            """, [key.namespace, key.name]
        ).filter { row in
            !quiet.contains { $0.service == row.text("service") && $0.generation == row.integer("generation") }
        }
        var names: Set<String> = []
        for service in try serviceRows(key) where !service.removed && (service.replicas > 0 || service.spec.isGlobal) {
            let own: [Row] = groups.filter { $0.text("service") == service.name }
            let serves: Bool =
                own.count == 1 && own[0].integer("generation") == service.generation && own[0].integer("serves") != 0
            if !serves { names.insert(service.name) }
        }
        return names
    }

    /// - Returns: the first rejection. The other routes are written all the same.
    private func writeRoutes(_ addresses: [WebAddress], of key: ObjectKey) throws -> Problem? {
        guard !addresses.isEmpty else { return nil }
        let view: StateView = StateView(db: db)
        let wanted: [WebAddress: WebRouteSpec] = try view.declaredRoutes(of: key)
        // Removals go first, because they free the quota for their replacements.
        for address in addresses where wanted[address] == nil {
            if try view.webRoute(address)?.app == key {
                _ = try removeWebRoute(WebRouteChange(address: address, namespace: key.namespace))
            }
            try unmarkRoute(address, of: key)
        }
        var first: Problem?
        for address in addresses {
            guard let spec = wanted[address] else { continue }
            try db.inSavepoint {
                guard let problem = try writeRoute(address, spec, of: key) else { return .commit }
                first = first ?? problem
                return .rollback
            }
        }
        return first
    }

    private func writeRoute(_ address: WebAddress, _ spec: WebRouteSpec, of key: ObjectKey) throws -> Problem? {
        let view: StateView = StateView(db: db)
        if let problem = try view.refusal(ofRouting: address, to: key) { return problem }
        let kinds: [StoredKind] = [.routes, .headerRoutes]
        let limits: NamespaceQuota? = try view.storageLimits(of: key.namespace)
        let before: [StoredKind: Int64] = limits == nil ? [:] : try view.stored(kinds, in: key.namespace)
        let change: PutWebRoute = PutWebRoute(address: address, namespace: key.namespace, spec: spec)
        if case .refused(let problem) = try putWebRoute(change) { return problem }
        try db.run(
            "UPDATE declared_routes SET pending = 0 WHERE namespace = ? AND app = ? AND domain = ? AND path = ?",
            [key.namespace, key.name, address.domain, address.storedPath])
        guard let limits else { return nil }
        return limits.refusal(in: key.namespace, before: before, after: try view.stored(kinds, in: key.namespace))
    }

    func unmarkRoute(_ address: WebAddress, of key: ObjectKey) throws {
        try db.run(
            "DELETE FROM declared_routes WHERE namespace = ? AND app = ? AND domain = ? AND path = ?",
            [key.namespace, key.name, address.domain, address.storedPath])
    }
}
