// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// What a volume was called before. A deploy that still says so would begin with an empty one: it is refused.
public struct FormerVolumeRow: Hashable, Sendable {
    public var former: ObjectKey
    /// As it is called now.
    public var volume: ObjectKey
    /// Its directory is called so, too: the former name is free.
    public var isDone: Bool

    init(former: ObjectKey, volume: ObjectKey, isDone: Bool) {
        self.former = former
        self.volume = volume
        self.isDone = isDone
    }

    init(row: Row) {
        former = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
        volume = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
        isDone = row.flag("done")
    }
}

/// Gives a volume another name. What uses it runs on, with its data.
public struct RenameVolume: Hashable, Codable, Sendable {
    public var volume: ObjectKey
    public var name: String
    /// Its node has done it, and says so. Nil when it begins.
    public var isDone: Bool?

    public init(volume: ObjectKey, name: String, isDone: Bool? = nil) {
        self.volume = volume
        self.name = name
        self.isDone = isDone
    }
}

enum FormerVolumeTable {
    static let statements = """
        -- `name` is a former name of `volume`.
        CREATE TABLE IF NOT EXISTS former_volumes (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            volume TEXT NOT NULL,
            since INTEGER NOT NULL,
            done INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("former_volumes", "namespace, name")]
    /// Of one volume, the newest.
    static let countMax = 10
}

extension StateView {
    /// What had this name; nil when there is a volume called so, or never was one that is called otherwise now.
    public func formerVolume(_ key: ObjectKey) throws -> FormerVolumeRow? {
        try db.row(
            "SELECT * FROM former_volumes WHERE namespace = ? AND name = ?", [key.namespace, key.name]
        ).map(FormerVolumeRow.init)
    }

    /// The name whose directory a volume still has.
    public func pendingName(of key: ObjectKey) throws -> ObjectKey? {
        try db.row(
            "SELECT * FROM former_volumes WHERE namespace = ? AND volume = ? AND done = 0 ORDER BY name",
            [key.namespace, key.name]
        ).map { FormerVolumeRow(row: $0).former }
    }
}
