// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The routes that belong to an app's release. A pending one has yet to be created, changed or removed.
enum DeclaredRouteTable {
    static let statements: String = """
        -- Routes of a release. They are `pending` until its rollout applies them.
        CREATE TABLE IF NOT EXISTS declared_routes (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            domain TEXT NOT NULL,
            path TEXT NOT NULL,
            pending INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, domain, path)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX IF NOT EXISTS declared_routes_by_address ON declared_routes (domain, path);
        """

    static let tables: [(name: String, key: String)] = [("declared_routes", "namespace, app, domain, path")]
}

extension StateView {
    /// The routes of the app's current release.
    public func declaredRoutes(of key: ObjectKey) throws -> [WebAddress: WebRouteSpec] {
        let routes: [DeclaredRoute] = try services(of: key).filter { !$0.removed }.flatMap { $0.spec.routes ?? [] }
        return Dictionary(routes.map { ($0.webAddress, $0.spec) }, uniquingKeysWith: { first, _ in first })
    }

    /// The addresses that the app declares, and those that it has yet to give up. Sorted.
    public func ownedRoutes(of key: ObjectKey, onlyPending: Bool = false) throws -> [WebAddress] {
        try db.rows(
            "SELECT domain, path FROM declared_routes WHERE namespace = ? AND app = ? AND pending >= ? ORDER BY 1, 2",
            [key.namespace, key.name, onlyPending]
        ).map { WebAddress(domain: $0.text("domain"), path: $0.text("path")) }
    }

    /// The apps whose release has the address. There are two only after an automatic rollback, which cannot be rejected;
    /// the one whose route is written comes first.
    public func routeOwners(_ address: WebAddress) throws -> [ObjectKey] {
        try db.rows(
            "SELECT namespace, app FROM declared_routes WHERE domain = ? AND path = ? ORDER BY pending, namespace, app",
            [address.domain, address.storedPath]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("app")) }
    }

    /// Why a deploy of the app cannot have the address; nil if it can.
    public func refusal(ofRouting address: WebAddress, to key: ObjectKey) throws -> Problem? {
        if let problem = try refusal(ofDomain: address, in: key.namespace) { return problem }
        let holder: ObjectKey? =
            try webRoute(address)?.app ?? routeOwners(address).first { $0 != key && $0.namespace == key.namespace }
        guard let holder, holder != key else { return nil }
        return Problem(
            .conflict, "`\(address)` already routes to app `\(holder.name)`: nothing was changed",
            hint: "delete the existing route first: hivemind route rm \(address)\(holder.namespaceFlag)")
    }

    /// The index of the last command that changed the app or its rollout; 0 if its events were compacted.
    public func lastChange(of key: ObjectKey) throws -> UInt64 {
        try db.row(
            """
            SELECT log_index FROM events WHERE kind = 'app' AND namespace = ? AND name = ?
            ORDER BY log_index DESC LIMIT 1
            """, [key.namespace, key.name])?.index("log_index") ?? 0
    }
}
