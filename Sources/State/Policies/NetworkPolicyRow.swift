// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

public typealias NetworkPolicyRow = PolicyRow<NetworkPolicySpec>

public struct PutNetworkPolicy: Hashable, Codable, Sendable {
    public var policy: ObjectKey
    public var spec: NetworkPolicySpec

    public init(policy: ObjectKey, spec: NetworkPolicySpec) {
        self.policy = policy
        self.spec = spec
    }
}

public struct NetworkPolicyChange: Hashable, Codable, Sendable {
    public var policy: ObjectKey
    public init(policy: ObjectKey) { self.policy = policy }
}

/// Whether apps of a namespace that no policy names may be called by their own services alone.
public struct SetNetworkDefault: Hashable, Codable, Sendable {
    public var namespace: String
    public var denies: Bool

    public init(namespace: String, denies: Bool) {
        self.namespace = namespace
        self.denies = denies
    }
}

enum PolicyTables {
    static let statements = """
        CREATE TABLE IF NOT EXISTS network_policies (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            spec TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        -- They deny incoming connections by default.
        CREATE TABLE IF NOT EXISTS closed_namespaces (
            namespace TEXT PRIMARY KEY,
            version INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("network_policies", "namespace, name"), ("closed_namespaces", "namespace")]
}

extension StateView {
    /// By namespace and name.
    /// - Parameter namespace: nil for all.
    public func networkPolicies(namespace: String? = nil) throws -> [NetworkPolicyRow] {
        try db.rows(
            "SELECT * FROM network_policies WHERE \(equalsUnlessNull("namespace")) ORDER BY namespace, name",
            [namespace]
        ).map(NetworkPolicyRow.init)
    }

    /// A valid name for a new policy, with a number if `wish` is taken.
    public func freePolicyKey(_ wish: String, in namespace: String) throws -> ObjectKey {
        let stem: String = wish.prefix(34).split(separator: "-").joined(separator: "-")
        let sql: String = """
            SELECT 1 FROM network_policies WHERE namespace = ?1 AND name = ?2
            UNION ALL SELECT 1 FROM egress_policies WHERE namespace = ?1 AND name = ?2
            """
        var (name, number): (String, Int) = (stem, 1)
        while try db.row(sql, [namespace, name]) != nil {
            number += 1
            name = "\(stem)-\(number)"
        }
        return ObjectKey(namespace: namespace, name: name)
    }

    /// What people call the jobs that run, by the apps these are: a policy names them so.
    public func runningJobs() throws -> [ObjectKey: String] {
        let rows = try db.rows("SELECT namespace, id, name FROM jobs WHERE state = 'running' ORDER BY namespace, id")
        return Dictionary(
            rows.map { (ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")), $0.text("name")) },
            uniquingKeysWith: { first, _ in first })
    }

    /// Sorted.
    public func closedNamespaces() throws -> [String] {
        try db.rows("SELECT namespace FROM closed_namespaces ORDER BY namespace").map { $0.text("namespace") }
    }
}
