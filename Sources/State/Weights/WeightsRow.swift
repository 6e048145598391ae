// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// Files of a model that are installed, or are to be.
public struct WeightsRow: Hashable, Sendable {
    public var key: ObjectKey
    public var source: WeightsSource
    public var files: [WeightsFile]
    /// Of the last command that asked for them: what nodes say of an earlier one counts no more.
    public var version: UInt64
    public var createdAt: Timestamp
    public var volumes: [WeightsVolumeRow]

    public var sizeBytes: Int64 { files.reduce(0) { $0 + $1.sizeBytes } }
}

/// Where they come from.
public struct WeightsSource: Hashable, Codable, Sendable {
    /// As the hub calls it.
    public var model: String
    /// Address of the hub.
    public var endpoint: String
    /// What was asked for.
    public var revision: String
    /// What that was then: the files are of this one.
    public var commit: String

    public init(model: String, endpoint: String, revision: String, commit: String) {
        self.model = model
        self.endpoint = endpoint
        self.revision = revision
        self.commit = commit
    }
}

/// One copy of them.
public struct WeightsVolumeRow: Hashable, Sendable {
    public var key: ObjectKey
    /// Name of the model it belongs to, and the version of that.
    public var weights: String
    public var version: UInt64
    public var phase: WeightsVolumeView.Phase
    public var reason: Reason?
    /// Nil when its volume is being deleted.
    public var node: NodeID?

    init(row: Row) throws {
        guard let phase = WeightsVolumeView.Phase(rawValue: row.text("phase")) else {
            throw CorruptRow("weights_volumes", row.text("volume"))
        }
        key = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
        weights = row.text("weights")
        version = row.index("version")
        self.phase = phase
        reason = row.reason
        node = row.optionalText("node").map { NodeID($0) }
    }
}

enum WeightsTables {
    static let statements = """
        -- Installed models. `model` is the name on the hub.
        CREATE TABLE IF NOT EXISTS weights (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            model TEXT NOT NULL,
            endpoint TEXT NOT NULL,
            revision TEXT NOT NULL,
            commit_id TEXT NOT NULL,
            files TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS weights_volumes (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            weights TEXT NOT NULL,
            place INTEGER NOT NULL,
            phase TEXT NOT NULL,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            changed_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS hub_tokens (
            namespace TEXT NOT NULL,
            weights TEXT NOT NULL,
            sealed_token TEXT NOT NULL,
            PRIMARY KEY (namespace, weights)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("weights", "namespace, name"), ("weights_volumes", "namespace, volume"), ("hub_tokens", "namespace, weights"),
    ]
}

extension StateView {
    private static let volumes = """
        SELECT c.*, w.version, v.node FROM weights_volumes c
        JOIN weights w ON w.namespace = c.namespace AND w.name = c.weights
        LEFT JOIN volumes v ON v.namespace = c.namespace AND v.name = c.volume AND v.deleting = 0
        """

    /// - Parameter namespace: nil for all.
    public func weights(namespace: String? = nil) throws -> [WeightsRow] {
        return try db.rows(
            "SELECT * FROM weights WHERE \(equalsUnlessNull("namespace")) ORDER BY namespace, name", [namespace]
        ).map { try weights(row: $0) }
    }

    public func weights(_ key: ObjectKey) throws -> WeightsRow? {
        return try db.row("SELECT * FROM weights WHERE namespace = ? AND name = ?", [key.namespace, key.name])
            .map { try weights(row: $0) }
    }

    private func weights(row: Row) throws -> WeightsRow {
        let key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
        return WeightsRow(
            key: key,
            source: WeightsSource(
                model: row.text("model"), endpoint: row.text("endpoint"), revision: row.text("revision"),
                commit: row.text("commit_id")),
            files: try JSON.decodeExact([WeightsFile].self, from: Data(row.text("files").utf8)),
            version: row.index("version"), createdAt: row.time("created_at"), volumes: try weightsVolumes(of: key))
    }

    /// In their order, without the files: the first one is fetched.
    public func weightsVolumes(of key: ObjectKey) throws -> [WeightsVolumeRow] {
        return try db.rows(
            "\(Self.volumes) WHERE c.namespace = ? AND c.weights = ? ORDER BY c.place", [key.namespace, key.name]
        ).map(WeightsVolumeRow.init)
    }

    /// All of them.
    public func weightsVolumes() throws -> [WeightsVolumeRow] {
        return try db.rows("\(Self.volumes) ORDER BY c.namespace, c.weights, c.place").map(WeightsVolumeRow.init)
    }

    /// What the hub is shown for them, encrypted with the cluster's key; nil once they are there.
    public func sealedHubToken(of key: ObjectKey) throws -> String? {
        return try db.row(
            "SELECT sealed_token FROM hub_tokens WHERE namespace = ? AND weights = ?", [key.namespace, key.name]
        )?.text("sealed_token")
    }
}
