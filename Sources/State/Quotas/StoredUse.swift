// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

extension StateView {
    /// The limits on a namespace's stored objects. Nil for a namespace that has neither a quota nor a tenant.
    public func storageLimits(of namespace: String) throws -> NamespaceQuota? {
        guard try hasStorageLimits(namespace) else { return nil }
        return try quota(of: namespace)?.limits ?? NamespaceQuota()
    }

    /// Runs for every write of a config.
    func hasStorageLimits(_ namespace: String) throws -> Bool {
        var statement = try HotStatement(
            db,
            """
            SELECT 1 WHERE EXISTS (SELECT 1 FROM quotas WHERE namespace = ?1)
                OR EXISTS (SELECT 1 FROM tenant_namespaces WHERE namespace = ?1)
            """)
        statement.bind(namespace)
        return try statement.firstRow(integers: 1) != nil
    }

    /// How much a namespace stores of each kind.
    public func stored(_ kinds: [StoredKind] = StoredKind.allCases, in namespace: String) throws -> [StoredKind: Int64]
    {
        var amounts: [StoredKind: Int64] = [:]
        for kind in kinds {
            let sql = "SELECT " + kind.queries.map { "(\($0))" }.joined(separator: " + ") + " AS n"
            amounts[kind] = Int64(try db.row(sql, [namespace])?.integer("n") ?? 0)
        }
        return amounts
    }
}

extension StoredKind {
    private static let resourceRows: String =
        "FROM feature_records WHERE kind = '\(FeatureRecord.resourceKind)' AND instr(name, '/' || ?1 || '/') > 0"

    /// Each returns one number for the namespace `?1`; the amount is their sum.
    fileprivate var queries: [String] {
        func count(_ table: String, _ condition: String = "1") -> String {
            "SELECT count(*) FROM \(table) WHERE namespace = ?1 AND \(condition)"
        }
        func bytes(_ column: String, _ table: String, _ condition: String = "1") -> String {
            "SELECT coalesce(sum(length(CAST(\(column) AS BLOB))), 0) FROM \(table) o "
                + "WHERE namespace = ?1 AND \(condition)"
        }
        switch self {
        case .configs: return [count("configs")]
        case .configBytes:
            let isOld = "version NOT IN (SELECT version FROM configs c WHERE c.namespace = ?1 AND c.name = o.name)"
            return [bytes("data", "configs"), bytes("data", "config_versions", isOld)]
        case .secrets: return ["SELECT count(DISTINCT name) FROM secret_versions WHERE namespace = ?1"]
        case .secretBytes: return [bytes("sealed_data", "secret_versions")]
        case .schedules:
            let isOwn = "json_extract(rule, '$.bucket.cluster') IS NULL"
            return [count("crons"), count("volume_backups", isOwn), count("further_volume_backups", isOwn)]
        case .routes: return [count("web_routes")]
        case .headerRoutes: return [count("web_routes", "instr(path, '#') > 0")]
        case .policies:
            let isOwn = "json_extract(spec, '$.exception') IS NOT 'upgrade'"
            return [count("network_policies", isOwn), count("egress_policies")]
        case .externalServices: return [count("external_services")]
        case .queuedJobs: return [count("jobs", "state = 'queued'")]
        case .models: return [count("weights")]
        case .resources: return ["SELECT count(*) " + Self.resourceRows]
        case .resourceBytes: return ["SELECT coalesce(sum(length(CAST(value AS BLOB))), 0) " + Self.resourceRows]
        case .specBytes:
            return ["specs", "crons", "web_routes", "network_policies", "egress_policies"].map { bytes("spec", $0) }
                + [bytes("spec", "jobs"), bytes("services", "releases"), bytes("given_up", "release_notes")]
        }
    }
}
