// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension RecordLabel {
    /// The label of a record that was stored at level 6, or whose command was proposed at level 6.
    ///
    /// This is part of the migration to level 7. It must not follow later changes of the types.
    init(unlabelled id: RecordID) {
        self.init()
        let parts = id.name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        switch id.kind {
        case "app_source", "app_source_env", "app_source_preview_env", "database", "declaration_failure",
            "docker-network", "docker-volume", "helm_kept", "helm_release", "helm_revision", "model_status",
            "resource_app", "secret_source", "service_roles", "volume_standby", "weights_use":
            namespace = parts.count > 1 ? parts[0] : nil
        case "resource", "resource_change", "resource_large_change":
            namespace = parts.count > 2 && !parts[1].isEmpty ? parts[1] : nil
        case "image_findings", "image_scan": namespace = ScopedName(id.name).owner
        default: break
        }
        let owner: RecordOwner? =
            switch id.kind {
            case "app_source_env", "app_source_preview_env": .record(RecordID(kind: "app_source", name: id.name))
            case "audit_target": .logTarget(id.name)
            case "discovery_node", "resize_failures": .node(NodeID(id.name))
            case "helm_revision": .record(RecordID(kind: "helm_release", name: parts.prefix(2).joined(separator: "/")))
            case "image_findings": .record(RecordID(kind: "image_scan", name: id.name))
            case "resource_schema": .record(RecordID(kind: "resource_definition", name: id.name))
            case "secret_source": ObjectKey(recordName: id.name).map { .secret($0) }
            case "token_rotation": .apiToken(id.name)
            case "volume_standby": ObjectKey(recordName: id.name).map { .volume($0) }
            default: nil
            }
        self.owner = owner?.text
    }
}

extension FeatureRecordTable {
    /// Adds and fills the columns of level 7.
    static func addLabels(_ db: Database) throws {
        try db.execute(
            sql: """
                ALTER TABLE feature_records ADD COLUMN namespace TEXT;
                ALTER TABLE feature_records ADD COLUMN owner TEXT;
                ALTER TABLE feature_records ADD COLUMN format INTEGER NOT NULL DEFAULT 1;
                CREATE INDEX feature_records_by_namespace ON feature_records (kind, namespace, version);
                CREATE INDEX feature_records_by_owner ON feature_records (owner) WHERE owner IS NOT NULL;
                """)
        for id in try db.rows("SELECT kind, name FROM feature_records ORDER BY kind, name").map(RecordID.init) {
            let label = RecordLabel(unlabelled: id)
            guard label.namespace != nil || label.owner != nil else { continue }
            try db.run(
                "UPDATE feature_records SET namespace = ?, owner = ? WHERE kind = ? AND name = ?",
                [label.namespace, label.owner, id.kind, id.name])
        }
        try RecordHorizon.addForLevel6(db)
    }
}

extension RecordHorizon {
    /// Part of the migration to level 7. Level 6 has deleted the oldest changes of custom resources without a note.
    static func addForLevel6(_ db: Database) throws {
        let sql = "SELECT count(*) AS n, min(version) AS oldest FROM feature_records WHERE kind = 'resource_change'"
        guard let row = try db.row(sql), row.integer("n") >= 1000 else { return }
        try set(db, name("resource_change", "*"), version: row.integer("oldest") - 1, at: 0)
    }
}
