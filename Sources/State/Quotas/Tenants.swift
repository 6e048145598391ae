// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// A namespace has a tenant when a token that is bound to it may write there.
enum TenantTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS tenant_namespaces (
            namespace TEXT PRIMARY KEY
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("tenant_namespaces", "namespace")]

    static let ofTokens = "SELECT DISTINCT namespace FROM api_tokens WHERE namespace IS NOT NULL AND role <> 'viewer'"
    static let ofSessions: String = """
        SELECT DISTINCT json_extract(value, '$.namespace') FROM feature_records WHERE kind = '\(TokenSession.records.kind)'
            AND json_extract(value, '$.namespace') IS NOT NULL AND json_extract(value, '$.role') <> 'viewer'
        """
}

extension StateView {
    /// Sorted.
    public func tenantNamespaces() throws -> [String] {
        return try db.rows("SELECT namespace FROM tenant_namespaces ORDER BY namespace").map { $0.text("namespace") }
    }
}

extension Applier {
    /// Call after tokens changed. A namespace keeps its tenant after the last token is gone while it still has workloads or names,
    /// because the tenant chose them.
    func updateTenants() throws {
        // DNS treats the names of tenants differently.
        touched.policies = true
        try db.run(
            """
            DELETE FROM tenant_namespaces WHERE namespace NOT IN (
                SELECT namespace FROM apps UNION SELECT namespace FROM external_services
                UNION SELECT namespace FROM crons UNION SELECT namespace FROM jobs WHERE state = 'queued')
            """)
        try db.run("INSERT OR IGNORE INTO tenant_namespaces \(TenantTable.ofTokens)")
        try db.run("INSERT OR IGNORE INTO tenant_namespaces \(TenantTable.ofSessions)")
    }
}
