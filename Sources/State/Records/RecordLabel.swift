// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The object with which a record is deleted.
public enum RecordOwner: Hashable, Sendable {
    case apiToken(String)
    case logTarget(String)
    case node(NodeID)
    case record(RecordID)
    case secret(ObjectKey)
    case volume(ObjectKey)

    /// The column `owner`.
    var text: String {
        switch self {
        case .apiToken(let id): "token:\(id)"
        case .logTarget(let name): "log_target:\(name)"
        case .node(let id): "node:\(id.raw)"
        case .record(let id): "record:\(id.kind):\(id.name)"
        case .secret(let key): "secret:\(key.recordName)"
        case .volume(let key): "volume:\(key.recordName)"
        }
    }
}

/// The facts about a record that its type declares. They travel with each write, so every version applies the same ones.
struct RecordLabel: Hashable, Codable, Sendable {
    var namespace: String?
    var owner: String?
    var format: Int = 1
    var level: FeatureLevel = .level6
    var limits: RecordLimits = RecordLimits(perNamespace: 5000, perCluster: 50_000)
}

extension RecordLabel {
    /// The label of a record that was stored at level 6, or whose command was proposed at level 6.
    ///
    /// This is part of the migration to level 7. It must not follow later changes of the types.
    init(level6 id: RecordID) {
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
    /// Adds and fills the columns of level 7, unless they exist. SQL alone cannot repeat an `ADD COLUMN`.
    static func addLabels(_ db: Database) throws {
        let column = "SELECT 1 FROM pragma_table_info('feature_records') WHERE name = 'namespace'"
        guard try db.row(column) == nil else { return }
        try db.execute(
            sql: """
                ALTER TABLE feature_records ADD COLUMN namespace TEXT;
                ALTER TABLE feature_records ADD COLUMN owner TEXT;
                ALTER TABLE feature_records ADD COLUMN format INTEGER NOT NULL DEFAULT 1;
                CREATE INDEX feature_records_by_namespace ON feature_records (kind, namespace, version);
                CREATE INDEX feature_records_by_owner ON feature_records (owner) WHERE owner IS NOT NULL;
                """)
        for id in try db.rows("SELECT kind, name FROM feature_records ORDER BY kind, name").map(RecordID.init) {
            let label = RecordLabel(level6: id)
            guard label.namespace != nil || label.owner != nil else { continue }
            try db.run(
                "UPDATE feature_records SET namespace = ?, owner = ? WHERE kind = ? AND name = ?",
                [label.namespace, label.owner, id.kind, id.name])
        }
        try RecordHorizon.addForLevel6(db)
    }
}

extension RecordID {
    init(row: Row) { self.init(kind: row.text("kind"), name: row.text("name")) }
}

extension Change {
    /// The change as level 6 encodes it. Nil if that is the change itself.
    public var withoutRecordLabels: Change? {
        if case .changeRecords(let body) = self { return body.withoutLabels.map { .changeRecords($0) } }
        guard case .putSecret(var body) = self, let source = body.source?.withoutLabels else { return nil }
        body.source = source
        return .putSecret(body)
    }
}

extension ChangeRecords {
    /// The feature level that the types of its records need.
    public var level: FeatureLevel {
        items.reduce(takeover?.copiedAt == nil ? .level6 : .level7) { max($0, $1.label?.level ?? .level6) }
    }

    fileprivate var withoutLabels: ChangeRecords? {
        guard items.contains(where: { $0.label != nil }) else { return nil }
        var plain = self
        for index in plain.items.indices { plain.items[index].label = nil }
        return plain
    }
}
