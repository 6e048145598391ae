// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

public struct WebRouteRow: Hashable, Sendable {
    public var address: WebAddress
    public var namespace: String
    public var spec: WebRouteSpec
    /// Index of the last change.
    public var version: UInt64
    public var createdAt: Timestamp
    /// The access that it inherited from a deleted route, or empty for `staysPublic`.
    public var keptAccess: RouteAccess?

    /// An SQL condition for a row that has a login or an address list. From feature level 9 on.
    static let isProtected: String =
        "coalesce(json_extract(spec, '$.users'), json_extract(spec, '$.forwardAuth'), json_extract(spec, '$.allow'), "
        + "kept_access) IS NOT NULL"

    /// It was open before routes inherited their access, and inherits nothing until its spec sets `public`.
    public var staysPublic: Bool { keptAccess?.isOpen == true }
    public var app: ObjectKey { ObjectKey(namespace: namespace, name: spec.app) }
    /// True for the row that `servedRoutes` adds for the web UI. It has no namespace and no app.
    public var isUI: Bool { namespace.isEmpty }

    public init(uiHost: String) {
        address = WebAddress(domain: uiHost, path: "/")
        namespace = ""
        spec = WebRouteSpec(app: "")
        spec.https = .only
        version = 0
        createdAt = Timestamp(milliseconds: 0)
    }

    init(row: Row) throws {
        address = WebAddress(domain: row.text("domain"), path: row.text("path"))
        namespace = row.text("namespace")
        spec = try JSON.decodeExact(WebRouteSpec.self, from: Data(row.text("spec").utf8))
        version = row.index("version")
        createdAt = row.time("created_at")
        guard row.hasColumn("kept_access"), let kept = row.optionalText("kept_access") else { return }
        keptAccess = try JSON.decodeExact(RouteAccess.self, from: Data(kept.utf8))
    }
}

/// A certificate with its key that the cluster made or had made, or a key it needs for that.
public struct WebCertificateRow: Hashable, Codable, Sendable {
    public enum Source: String, Codable, Sendable {
        /// Signed by the cluster's own authority for names.
        case local
        /// By one that browsers believe.
        case acme
        /// That authority itself.
        case authority
        /// The key by which a public authority knows the cluster.
        case account
        /// Lies in a secret that a route names: here stands only when it ends.
        case given
    }

    /// The domain; `authority` and `account` are named like their source, a given one like its secret, `namespace/name`.
    public var name: String
    public var source: Source
    /// PEM of all of it, encrypted; nil where none could be had yet.
    public var sealed: String?
    /// What nobody needs to keep secret: the authority's certificate, the account's thumbprint; of a domain, the proof that its
    /// name server may show now; of a given one, the version of its secret.
    public var open: String?
    /// Nil where that was not written down.
    public var startsAt: Timestamp?
    public var endsAt: Timestamp?
    /// Why the last try to get one failed.
    public var fault: String?
    public var faults: Int
    /// 0: it is to be asked for anew, however good it is.
    public var triedAt: Timestamp
    /// The authority wants to hear nothing of it before.
    public var retryAt: Timestamp?
    /// The URL and private key of an unfinished ACME order, encrypted.
    public var sealedOrder: String?
    /// A time within the renewal window that the authority suggests (RFC 9773).
    public var renewAt: Timestamp?
    /// When to fetch that window again; nil means now.
    public var renewalCheckAt: Timestamp?

    public init(
        name: String, source: Source, sealed: String? = nil, open: String? = nil, startsAt: Timestamp? = nil,
        endsAt: Timestamp? = nil, fault: String? = nil, faults: Int = 0, triedAt: Timestamp, retryAt: Timestamp? = nil
    ) {
        self.name = name
        self.source = source
        self.sealed = sealed
        self.open = open
        self.startsAt = startsAt
        self.endsAt = endsAt
        self.fault = fault
        self.faults = faults
        self.triedAt = triedAt
        self.retryAt = retryAt
    }

    init(row: Row) throws {
        guard let source = Source(rawValue: row.text("source")) else {
            throw CorruptRow("web_certificates", row.text("name"))
        }
        self.init(
            name: row.text("name"), source: source, sealed: row.optionalText("sealed"), open: row.optionalText("open"),
            startsAt: row.optionalTime("starts_at"), endsAt: row.optionalTime("ends_at"),
            fault: row.optionalText("fault"), faults: row.integer("faults"), triedAt: row.time("tried_at"),
            retryAt: row.optionalTime("retry_at"))
        sealedOrder = row.optionalText("sealed_order")
        renewAt = row.optionalTime("renew_at")
        renewalCheckAt = row.optionalTime("check_at")
    }
}

/// The newest version of a secret that a route shows as its certificate.
public struct GivenCertificate: Hashable, Sendable {
    public var secret: ObjectKey
    public var version: UInt64

    public init(secret: ObjectKey, version: UInt64) {
        self.secret = secret
        self.version = version
    }

    /// Of the row that says when it ends.
    public var name: String { Self.name(of: secret) }
    public static func name(of secret: ObjectKey) -> String { "\(secret.namespace)/\(secret.name)" }
}

public struct PutWebRoute: Hashable, Codable, Sendable {
    public var address: WebAddress
    public var namespace: String
    public var spec: WebRouteSpec

    public init(address: WebAddress, namespace: String, spec: WebRouteSpec) {
        self.address = address
        self.namespace = namespace
        self.spec = spec
    }
}

public struct WebRouteChange: Hashable, Codable, Sendable {
    public var address: WebAddress
    public var namespace: String

    public init(address: WebAddress, namespace: String) {
        self.address = address
        self.namespace = namespace
    }
}

/// Who makes certificates that browsers believe; nil: nobody.
public struct SetACME: Hashable, Codable, Sendable {
    public var settings: ACMESettings?
    public init(settings: ACMESettings?) { self.settings = settings }
}

/// What stands between clients and the nodes; nil: nothing that is believed.
public struct SetWebFronts: Hashable, Codable, Sendable {
    public var fronts: WebFronts?
    public init(fronts: WebFronts?) { self.fronts = fronts }
}

enum WebTables {
    static let statements = """
        -- Required headers follow a `#` in `path`. `kept_access` was inherited from a deleted route.
        CREATE TABLE IF NOT EXISTS web_routes (
            domain TEXT NOT NULL,
            path TEXT NOT NULL,
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            spec TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (domain, path)
        ) STRICT, WITHOUT ROWID;

        -- `name` is a domain, `authority`, `account` or a secret. `open` is the unencrypted part.
        CREATE TABLE IF NOT EXISTS web_certificates (
            name TEXT PRIMARY KEY,
            source TEXT NOT NULL,
            sealed TEXT,
            open TEXT,
            ends_at INTEGER,
            fault TEXT,
            faults INTEGER NOT NULL,
            tried_at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("web_routes", "domain, path"), ("web_certificates", "name")]
    static let keptAccessColumn: String = "ALTER TABLE web_routes ADD COLUMN kept_access TEXT;"
    static let acme = "acme"
    static let fronts = "web_fronts"
}

/// When certificates began, and when their authority may be asked again.
enum WebTimesTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS web_certificate_times (
            name TEXT PRIMARY KEY,
            starts_at INTEGER,
            retry_at INTEGER
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("web_certificate_times", "name")]
}

extension StateView {
    /// By address.
    /// - Parameter namespace: nil for all.
    public func webRoutes(namespace: String? = nil) throws -> [WebRouteRow] {
        try db.rows(
            "SELECT * FROM web_routes WHERE namespace = coalesce(?, namespace) ORDER BY domain, path", [namespace]
        ).map(WebRouteRow.init)
    }

    /// The routes whose own app this is, by address.
    public func webRoutes(to app: ObjectKey) throws -> [WebRouteRow] {
        try db.rows(
            "SELECT * FROM web_routes WHERE namespace = ? AND app = ? ORDER BY domain, path", [app.namespace, app.name]
        ).map(WebRouteRow.init)
    }

    public func webRoute(_ address: WebAddress) throws -> WebRouteRow? {
        try db.row(
            "SELECT * FROM web_routes WHERE domain = ? AND path = ?", [address.domain, address.storedPath]
        ).map(WebRouteRow.init)
    }

    public func webCertificates() throws -> [WebCertificateRow] {
        try db.rows(
            """
            SELECT c.*, t.starts_at, t.retry_at, r.sealed_order, r.renew_at, r.check_at FROM web_certificates c
            LEFT JOIN web_certificate_times t ON t.name = c.name
            LEFT JOIN web_certificate_renewals r ON r.name = c.name
            ORDER BY c.name
            """
        ).map(WebCertificateRow.init)
    }

    /// By namespace and name.
    public func givenCertificates() throws -> [GivenCertificate] {
        try db.rows(
            """
            SELECT r.namespace AS namespace, r.secret AS secret, max(s.version) AS version
            FROM (SELECT DISTINCT namespace, json_extract(spec, '$.certificate') AS secret FROM web_routes) r
            JOIN secret_versions s ON s.namespace = r.namespace AND s.name = r.secret
            GROUP BY r.namespace, r.secret ORDER BY r.namespace, r.secret
            """
        ).map { row in
            GivenCertificate(
                secret: ObjectKey(namespace: row.text("namespace"), name: row.text("secret")),
                version: row.index("version"))
        }
    }

    public func acme() throws -> ACMESettings? {
        guard let text = try db.row("SELECT value FROM settings WHERE name = ?", [WebTables.acme])?.text("value")
        else { return nil }
        return try JSON.decodeExact(ACMESettings.self, from: Data(text.utf8))
    }

    public func webFronts() throws -> WebFronts {
        guard let text = try db.row("SELECT value FROM settings WHERE name = ?", [WebTables.fronts])?.text("value")
        else { return WebFronts() }
        return try JSON.decodeExact(WebFronts.self, from: Data(text.utf8))
    }
}
