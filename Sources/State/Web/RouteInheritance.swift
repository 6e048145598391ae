// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Finds the login and the address list of each route. A route inherits both from the route that would get its requests
/// without it, and the route of a preview inherits them from production. From feature level 9 on.
public struct RouteInheritance {
    private struct Place: Hashable {
        var domain: String
        /// Decoded, because the proxy treats all spellings of a path alike.
        var segments: [Substring]
        var match: HeaderMatch?

        init(_ address: WebAddress) {
            (domain, match) = (address.domain, address.match)
            segments = (percentDecoded(address.path) ?? address.path).split(separator: "/")
        }
    }

    private let view: StateView
    private var places: [Place: WebRouteRow] = [:]
    /// The routes to the production app, by the namespace of each preview.
    private var production: [String: [WebRouteRow]] = [:]

    public init(_ view: StateView) throws {
        self.view = view
        guard try StateMachine.level(view.db) >= .level9 else { return }
        let apps: [String: ObjectKey] = try view.productionApps()
        // Without previews, only the protected domains need to be decoded.
        let rows: [WebRouteRow] = try view.db.rows(
            """
            WITH closed AS (SELECT domain FROM web_routes WHERE \(WebRouteRow.isProtected))
            SELECT * FROM web_routes WHERE EXISTS (SELECT 1 FROM closed)
                AND (? OR domain IN closed OR '*' || substr(domain, instr(domain, '.')) IN closed) ORDER BY domain, path
            """, [!apps.isEmpty]
        ).map(WebRouteRow.init)
        places = Dictionary(rows.map { (Place($0.address), $0) }) {
            $1.address.path.count < $0.address.path.count ? $1 : $0
        }
        let byNamespace: [String: [WebRouteRow]] = Dictionary(grouping: rows, by: \.namespace)
        production = apps.mapValues { app in
            (byNamespace[app.namespace] ?? []).filter { $0.spec.goals.contains { $0.app == app.name } }
        }
    }

    /// The access that the proxy enforces.
    public func access(of row: WebRouteRow) throws -> RouteAccess {
        try own(row).filled(from: row.staysPublic ? RouteAccess() : inherited(by: row))
    }

    /// The access that the route inherits, or would inherit without `staysPublic`.
    public func inherited(by row: WebRouteRow) throws -> RouteAccess {
        let isChallenge: Bool = "\(row.address.path)/".hasPrefix("/.well-known/acme-challenge/")
        guard !places.isEmpty, row.spec.public != true, !isChallenge, !row.isUI else { return RouteAccess() }
        var result: RouteAccess = RouteAccess()
        for source in originals(of: row) + [parent(of: row.address)].compactMap(\.self) {
            var access: RouteAccess = try own(source).filled(from: inherited(by: source))
            // Visitors must reach the pages of the login service before they have logged in.
            if let login: ForwardAuth = access.forwardAuth, let service: ServiceRow = try view.service(behind: login),
                row.leadsOnly(to: service), !source.leadsOnly(to: service)
            {
                access.forwardAuth = nil
                if access.users == nil { access.usersFrom = nil }
            }
            result = result.filled(from: access)
        }
        result = result.filled(from: row.keptAccess ?? RouteAccess())
        if row.spec.hasLogin { result.takeLogin(from: RouteAccess()) }
        if row.spec.allow != nil { (result.allow, result.allowFrom) = (nil, nil) }
        return result
    }

    /// The secret that `users` of a route means. A preview that lacks it shares the login of production's route.
    public func secret(named name: String, in namespace: String) throws -> ObjectKey {
        let own: ObjectKey = ObjectKey(namespace: namespace, name: name)
        guard let original = production[namespace]?.first(where: { $0.spec.users == name }),
            try view.secrets(namespace: namespace, name: name).isEmpty
        else { return own }
        return ObjectKey(namespace: original.namespace, name: name)
    }

    private func own(_ row: WebRouteRow) throws -> RouteAccess {
        var result: RouteAccess = RouteAccess()
        result.users = try row.spec.users.map { try secret(named: $0, in: row.namespace) }
        result.forwardAuth = ForwardAuth(row.spec, in: row.namespace)
        if row.spec.hasLogin { result.usersFrom = row.address.description }
        if let allow = row.spec.allow { (result.allow, result.allowFrom) = (allow, row.address.description) }
        return result
    }

    private func parent(of address: WebAddress) -> WebRouteRow? {
        let own: Place = Place(address)
        // A domain with a route for all its requests leaves none to a wildcard.
        if own.segments.isEmpty, own.match == nil { return nil }
        var place: Place = own
        for domain in [address.domain, address.wildcard] {
            for count in (0...own.segments.count).reversed() {
                for match in [own.match, nil] {
                    (place.domain, place.segments, place.match) = (domain, Array(own.segments.prefix(count)), match)
                    if place != own, let row = places[place] { return row }
                }
            }
        }
        return nil
    }

    /// The routes of production whose requests a preview's route gets: those with its path, then those that the preview lacks.
    private func originals(of row: WebRouteRow) -> [WebRouteRow] {
        guard let all = production[row.namespace]?.filter({ production[$0.namespace] == nil }) else { return [] }
        let ofService: [WebRouteRow] = all.filter { route in
            route.spec.goals.contains { $0.service == nil || $0.service == row.spec.service }
        }
        let routes: [WebRouteRow] = ofService.isEmpty ? all : ofService
        return routes.filter { $0.address.storedPath == row.address.storedPath }
            + routes.filter {
                places[Place(WebAddress(domain: row.address.domain, path: $0.address.storedPath))] == nil
            }
    }
}

extension WebRouteRow {
    fileprivate func leadsOnly(to service: ServiceRow) -> Bool {
        spec.shares == nil && app == service.app && spec.service ?? spec.app == service.name
    }
}

extension StateView {
    /// Finds the service as DNS would for a container of the app.
    public func service(behind login: ForwardAuth) throws -> ServiceRow? {
        guard let location: ForwardAuth.Location = ForwardAuth.Location(login.url), !location.isHTTPS else {
            return nil
        }
        for labels in location.fullNames(from: login.app) where (2...3).contains(labels.count) {
            let app: ObjectKey = ObjectKey(namespace: labels[labels.count - 1], name: labels[labels.count - 2])
            let all: [ServiceRow] = try services(of: app)
            let isOnly: Bool = labels.count == 2 && all.count == 1
            if let found: ServiceRow = all.first(where: { isOnly || $0.name == labels[0] }) { return found }
        }
        func hasAlias(_ service: ServiceRow) -> Bool { service.spec.aliases?.contains(location.host) == true }
        return try services(of: login.app).first(where: hasAlias)
            ?? services(namespace: login.app.namespace).first(where: hasAlias)
    }

    /// By the namespace of each preview of a git source.
    public func productionApps() throws -> [String: ObjectKey] {
        let rows: [Row] = try db.rows(
            """
            SELECT json_extract(preview.value, '$.app.namespace') AS preview, source.name AS name
            FROM feature_records source, json_each(source.value, '$.deployments') preview
            WHERE source.kind = 'app_source' AND preview.key > 0
            """)
        return rows.reduce(into: [:]) { $0[$1.text("preview")] = ObjectKey(recordName: $1.text("name")) }
    }
}
