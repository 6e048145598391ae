// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Marks a command as a user's edit of one object.
///
/// The API compares `If-Match` with the object before it proposes the command. Another edit can come between the two,
/// also through another node. The state therefore rejects the command if the object was edited after the comparison.
public struct ObjectEdit: Hashable, Sendable {
    /// The state does not interpret this name.
    public var object: String
    /// The applied index at which the condition held; nil for an edit without a condition.
    public var checkedAt: UInt64?

    public init(object: String, checkedAt: UInt64?) {
        self.object = object
        self.checkedAt = checkedAt
    }
}

extension Problem.Cause {
    /// Another edit of the same object came first.
    public static let editedMeanwhile: Problem.Cause = Problem.Cause(rawValue: "edited_meanwhile")
}

enum ObjectEditTable {
    static let statements: String = """
        -- The last edit of each object, for conditional writes.
        CREATE TABLE IF NOT EXISTS object_edits (
            object TEXT PRIMARY KEY,
            log_index INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """
    static let tables: [(name: String, key: String)] = [("object_edits", "object")]
    static let rowsMax: Int = 20_000

    static func refusal(of edit: ObjectEdit, _ db: Database) throws -> Problem? {
        guard let checkedAt = edit.checkedAt, try StateView(db: db).lastEdit(of: edit.object) > checkedAt else {
            return nil
        }
        return Problem(.preconditionFailed, "another request has just changed the object").because(.editedMeanwhile)
    }

    static func record(_ edit: ObjectEdit, at index: UInt64, _ db: Database) throws {
        try db.run("INSERT OR REPLACE INTO object_edits VALUES (?, ?)", [edit.object, Int64(bitPattern: index)])
    }

    /// Keeps the newest rows. Those of deleted objects would otherwise stay forever.
    static func trim(_ db: Database) throws {
        try db.run(
            """
            DELETE FROM object_edits
            WHERE log_index <= (SELECT log_index FROM object_edits ORDER BY log_index DESC LIMIT 1 OFFSET ?)
            """, [rowsMax])
    }
}

extension StateView {
    /// The index of the last edit that changed the object; 0 if none is known.
    public func lastEdit(of object: String) throws -> UInt64 {
        try db.row("SELECT log_index FROM object_edits WHERE object = ?", [object])?.index("log_index") ?? 0
    }
}
