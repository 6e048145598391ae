// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

public struct QuotaRow: Hashable, Sendable {
    public var namespace: String
    public var limits: NamespaceQuota
    public var version: UInt64
    public var createdAt: Timestamp

    init(row: Row, _ db: Database) throws {
        namespace = row.text("namespace")
        limits = NamespaceQuota(
            cpuMillis: row.optionalInteger("cpu_millis"), memoryBytes: row["memory_bytes"],
            apps: row.optionalInteger("apps"), tasks: row.optionalInteger("tasks"),
            volumes: row.optionalInteger("volumes"))
        version = row.index("version")
        createdAt = row.time("created_at")
        for limit in try db.rows("SELECT kind, maximum FROM quota_limits WHERE namespace = ?", [namespace]) {
            guard let kind = StoredKind(rawValue: limit.text("kind")) else {
                throw CorruptRow("quota_limits", namespace)
            }
            limits[kind] = Int64(limit.integer("maximum"))
        }
    }
}

/// Sets what a namespace may have, all of it anew.
public struct PutQuota: Hashable, Codable, Sendable {
    public var namespace: String
    public var limits: NamespaceQuota

    public init(namespace: String, limits: NamespaceQuota) {
        self.namespace = namespace
        self.limits = limits
    }
}

public struct QuotaChange: Hashable, Codable, Sendable {
    public var namespace: String
    public init(namespace: String) { self.namespace = namespace }
}

enum QuotaTable {
    static let statements = """
        -- NULL is unlimited.
        CREATE TABLE IF NOT EXISTS quotas (
            namespace TEXT PRIMARY KEY,
            cpu_millis INTEGER,
            memory_bytes INTEGER,
            apps INTEGER,
            tasks INTEGER,
            volumes INTEGER,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("quotas", "namespace")]
}

enum QuotaLimitTable {
    static let statements = """
        -- A kind without a row has its default limit.
        CREATE TABLE IF NOT EXISTS quota_limits (
            namespace TEXT NOT NULL,
            kind TEXT NOT NULL,
            maximum INTEGER NOT NULL,
            PRIMARY KEY (namespace, kind)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("quota_limits", "namespace, kind")]
}

extension StateView {
    /// By namespace.
    public func quotas() throws -> [QuotaRow] {
        return try db.rows("SELECT * FROM quotas ORDER BY namespace").map { try QuotaRow(row: $0, db) }
    }

    public func quota(of namespace: String) throws -> QuotaRow? {
        return try db.row("SELECT * FROM quotas WHERE namespace = ?", [namespace]).map { try QuotaRow(row: $0, db) }
    }

    /// What a quota of this namespace counts, whether there is one or not. A global service counts for every node of the cluster.
    public func use(of namespace: String) throws -> NamespaceUse {
        let nodes = try db.row("SELECT count(*) AS n FROM nodes")?.integer("n") ?? 0
        // Specs are many and large: they are only decoded where each replica has volumes of its own, and for pods.
        let rows = try db.rows(
            """
            SELECT s.app, s.name, s.replicas, coalesce(json_extract(g.spec, '$.mode') = 'global', 0) AS is_global,
                coalesce(nullif(json_extract(g.spec, '$.resources.reserved_cpu_millis'), 0),
                    json_extract(g.spec, '$.resources.cpu_millis')) AS cpu_millis,
                coalesce(nullif(json_extract(g.spec, '$.resources.reserved_memory_bytes'), 0),
                    json_extract(g.spec, '$.resources.memory_bytes')) AS memory_bytes,
                json_extract(j.spec, '$.parallel') AS parallel,
                CASE WHEN instr(g.spec, ?1) > 0 OR json_type(g.spec, '$.pod') IS NOT NULL THEN g.spec END AS spec
            FROM services s JOIN apps a ON a.namespace = s.namespace AND a.name = s.app
                JOIN specs g ON g.namespace = s.namespace AND g.app = s.app AND g.service = s.name
                    AND g.generation = s.generation
                LEFT JOIN jobs j ON j.namespace = s.namespace AND j.id = s.app
            WHERE s.namespace = ?2 AND s.removed = 0 AND a.deleting = 0 AND coalesce(j.state, 'running') = 'running'
            ORDER BY s.app, s.name
            """, [ReplicaVolumes.placeholder, namespace])
        var use = NamespaceUse()
        for row in rows {
            let replicas = row.integer("replicas")
            use.services.append(
                NamespaceUse.Service(
                    app: row.text("app"), name: row.text("name"),
                    tasks: row.flag("is_global") ? nodes : min(replicas, row.optionalInteger("parallel") ?? .max),
                    cpuMillis: row.optionalInteger("cpu_millis"), memoryBytes: row["memory_bytes"]))
            if let text = row.optionalText("spec") {
                let spec = try decodeSpec(text), last = use.services.count - 1
                if spec.hasReplicaVolumes || spec.pod == nil {
                    use.volumes.formUnion(spec.volumes(of: ReplicaVolumes.numbers(of: replicas)))
                }
                guard spec.pod != nil else { continue }
                let size = NamespaceUse.Group(tasks: 1, of: spec)
                (use.services[last].cpuMillis, use.services[last].memoryBytes) = (size.cpuMillis, size.memoryBytes)
            }
        }
        use.volumes.formUnion(
            try db.rows("SELECT name FROM volumes WHERE namespace = ? AND deleting = 0 ORDER BY name", [namespace])
                .map { $0.text("name") })
        use.apps =
            try db.row(
                """
                SELECT count(*) AS n FROM apps a WHERE namespace = ? AND deleting = 0
                    AND NOT EXISTS (SELECT 1 FROM jobs j WHERE j.namespace = a.namespace AND j.id = a.name)
                """, [namespace])?.integer("n") ?? 0
        return try addingRunningTasks(to: use, in: namespace, nodes: nodes)
    }
}
