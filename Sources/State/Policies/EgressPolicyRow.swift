// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Whom an app may call.
public typealias EgressPolicyRow = PolicyRow<EgressPolicySpec>

/// One is taken away as any network policy is: their names are all different.
public enum EgressChange: Hashable, Codable, Sendable {
    case put(policy: ObjectKey, spec: EgressPolicySpec)
    /// Whether apps of a namespace that no such policy names may call their own services alone.
    case setDefault(namespace: String, denies: Bool)
}

enum EgressTables {
    static let statements = """
        CREATE TABLE IF NOT EXISTS egress_policies (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            spec TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        -- They deny outgoing connections by default.
        CREATE TABLE IF NOT EXISTS egress_closed_namespaces (
            namespace TEXT PRIMARY KEY,
            version INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("egress_policies", "namespace, name"), ("egress_closed_namespaces", "namespace")]
}

extension StateView {
    /// By namespace and name.
    /// - Parameter namespace: nil for all.
    public func egressPolicies(namespace: String? = nil) throws -> [EgressPolicyRow] {
        try db.rows(
            "SELECT * FROM egress_policies WHERE \(equalsUnlessNull("namespace")) ORDER BY namespace, name",
            [namespace]
        ).map(EgressPolicyRow.init)
    }

    /// Sorted.
    public func egressClosedNamespaces() throws -> [String] {
        try db.rows("SELECT namespace FROM egress_closed_namespaces ORDER BY namespace").map {
            $0.text("namespace")
        }
    }
}
