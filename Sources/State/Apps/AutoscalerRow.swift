// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A service whose replicas follow what they use.
public struct AutoscalerRow: Hashable, Sendable {
    public var app: ObjectKey
    public var service: String
    public var rule: AutoscaleRequest
    /// Why its command says nothing; nil while it does, or there is none.
    public var fault: Reason?

    init(row: Row) throws {
        fault = row.reason
        app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
        service = row.text("service")
        rule = try JSON.decodeExact(AutoscaleRequest.self, from: Data(row.text("rule").utf8))
    }
}

public struct PutAutoscaler: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var service: String
    /// Nil: its replicas stay as many as they are.
    public var rule: AutoscaleRequest?

    public init(app: ObjectKey, service: String, rule: AutoscaleRequest?) {
        self.app = app
        self.service = service
        self.rule = rule
    }
}

/// What the leader finds out about the command that a service follows, where that has changed.
public struct RecordScalingFault: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var service: String
    /// Nil: it says a number again.
    public var reason: Reason?

    public init(app: ObjectKey, service: String, reason: Reason?) {
        self.app = app
        self.service = service
        self.reason = reason
    }
}

/// Commands of `autoscalers` that say nothing now.
enum AutoscalerFaultTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS autoscaler_faults (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            reason_code TEXT NOT NULL,
            reason_message TEXT NOT NULL,
            reason_hint TEXT,
            PRIMARY KEY (namespace, app, service)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("autoscaler_faults", "namespace, app, service")]
}

enum AutoscalerTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS autoscalers (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            rule TEXT NOT NULL,
            PRIMARY KEY (namespace, app, service)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("autoscalers", "namespace, app, service")]
}

extension StateView {
    /// - Parameter app: nil for all.
    public func autoscalers(of app: ObjectKey? = nil) throws -> [AutoscalerRow] {
        return try db.rows(
            """
            SELECT * FROM autoscalers a LEFT JOIN autoscaler_faults USING (namespace, app, service)
            WHERE \(equalsUnlessNull("a.namespace")) AND a.app = coalesce(?, a.app)
            ORDER BY a.namespace, a.app, a.service
            """, [app?.namespace, app?.name]
        ).map(AutoscalerRow.init)
    }
}
