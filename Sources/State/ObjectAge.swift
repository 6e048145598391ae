// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

// Evidence that an object has replaced an earlier one of the same name, for kinds whose rows have no creation time.
extension StateView {
    /// When the app got its current name; nil if it was never renamed.
    public func renameTime(of app: ObjectKey) throws -> Timestamp? {
        return try db.row(
            "SELECT max(since) AS since FROM former_names WHERE namespace = ? AND app = ?", [app.namespace, app.name]
        )?.optionalTime("since")
    }

    /// The index of the entry that set the namespace's default to `deny`; nil if the default is `allow`.
    public func denyIndex(of namespace: String, egress: Bool) throws -> UInt64? {
        guard try (egress ? egressClosedNamespaces() : closedNamespaces()).contains(namespace) else { return nil }
        let table = egress ? "egress_closed_namespaces" : "closed_namespaces"
        return try db.row("SELECT version FROM \(table) WHERE namespace = ?", [namespace])?.index("version")
    }

    /// Whether a secret or config exists and was created after a moment.
    /// - Parameter index: the log index of that moment, if it is known.
    /// - Returns: nil if it has changed since, and the history that could tell is no longer kept.
    public func wasCreated(_ kind: FileKind, _ key: ObjectKey, after time: Timestamp, index: UInt64?) throws -> Bool? {
        let name: StatementArguments = [key.namespace, key.name]
        var writes = try db.rows(
            "SELECT version, created_at FROM \(kind.rawValue)_versions WHERE namespace = ? AND name = ?", name)
        if kind == .config {
            writes += try db.rows(
                "SELECT version, updated_at AS created_at FROM configs WHERE namespace = ? AND name = ?", name)
        }
        let areAllLater = writes.allSatisfy { write in
            index.map { write.index("version") > $0 } ?? (write.time("created_at") > time)
        }
        guard !writes.isEmpty, areAllLater else { return false }
        if kind == .secret { return writes.count < Applier.fileVersionsKept ? true : nil }
        guard let index else { return nil }
        let creation = try db.row(
            """
            SELECT 1 FROM events WHERE log_index > ? AND kind = 'config' AND change = 'created' AND namespace = ?
                AND name = ? LIMIT 1
            """, [Int64(bitPattern: index), key.namespace, key.name])
        if creation != nil { return true }
        return try index >= StateMachine.meta(db).eventsCompacted ? false : nil
    }
}
