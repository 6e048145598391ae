// SPDX-License-Identifier: Apache-2.0
public import FoundationEssentials
internal import GRDB
public import Model
internal import Raft

/// A private copy of an old state, which is edited until its rows fit the new cluster (ADR 47).
///
/// This work happens outside the log, so it need not be deterministic. Every method blocks; use one at a time.
public final class ImportDraft: Sendable {
    public enum Scope: Hashable, Sendable {
        case everything
        /// Apps of one namespace with their volumes, secrets and configs, and with further secrets of that namespace.
        case copy(apps: Set<String>, secrets: Set<String>, from: String, into: String)
        /// Deleted apps that return to their namespace in the cluster that made the backup.
        case undelete(apps: Set<String>, secrets: Set<String>, namespace: String)
    }

    /// What the rows no longer tell once they are edited. Keys are those of the old cluster.
    public struct Findings: Sendable {
        /// The apps that a user had stopped, or that had done their work.
        public var stopped: Set<ObjectKey> = []
        public var stoppedServices: [ObjectKey: Set<String>] = [:]
        /// The node of each volume that had one, by name.
        public var volumeNodes: [ObjectKey: String] = [:]
        public var notes: [String] = []
    }

    public let state: StateMachine
    public let findings: Findings
    let scope: Scope

    /// - Parameters:
    ///   - path: a file that does not exist yet; nil keeps the draft in memory.
    ///   - nodes: those of the new cluster.
    ///   - home: the one of them that gets the standalone containers.
    public init(
        of old: StateMachine, at path: String?, scope: Scope, nodes: [NodeRow], home: NodeID, now: Timestamp
    ) throws {
        state = try old.copy(to: path)
        try state.raiseToNewestLevel()
        self.scope = scope
        findings = try state.database.write { db in
            try ImportDraft.checkSchema(db)
            var editor: ImportEditor = ImportEditor(db: db, scope: scope, nodes: nodes, home: home, now: now)
            try editor.edit()
            return editor.findings
        }
    }

    /// A table or column that this version does not know would be lost in silence.
    static func checkSchema(_ db: Database) throws {
        var unknown: [String] = []
        for row in try db.rows("SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'")
        where !ImportTable.leftOut.contains(row.text("name")) {
            let name: String = row.text("name")
            let columns: [String] = try db.rows("SELECT name FROM pragma_table_info(?)", [name]).map { $0.text("name") }
            unknown += Set(columns).symmetricDifference(ImportTable.byName[name]?.columns ?? []).map { "\(name).\($0)" }
        }
        guard !unknown.isEmpty else { return }
        throw Problem(
            .conflict,
            "this version cannot import these columns of the backup: \(unknown.sorted().joined(separator: ", "))",
            hint: "install the version that wrote the backup")
    }

    /// Edits every stored spec, also those of earlier releases and of schedules.
    public func editSpecs(_ edit: (_ owner: ObjectKey, inout ServiceSpec) -> Void) throws {
        try state.database.write { db in try db.rewriteSpecs(edit) }
    }

    // MARK: - Feature records and volumes

    /// Deletes the records that must not come back. Those of a copy then move to its namespace.
    /// - Parameter isKept: gets the record as the old cluster named it, and whether it has a sealed part.
    public func keepRecords(where isKept: (RecordID, _ isSealed: Bool) throws -> Bool) throws {
        try state.database.write { db in
            for row in try db.rows("SELECT kind, name, sealed IS NOT NULL AS is_sealed FROM feature_records") {
                let id: RecordID = RecordID(row: row)
                if try isKept(id, row.flag("is_sealed")) { continue }
                try db.run("DELETE FROM feature_records WHERE kind = ? AND name = ?", [id.kind, id.name])
            }
            if case .undelete(_, _, let namespace) = scope {
                try db.run("DELETE FROM feature_records WHERE namespace IS NOT ?", [namespace])
            }
            guard case .copy(_, _, let from, let into) = scope else { return }
            try db.run("DELETE FROM feature_records WHERE namespace IS NOT ?", [from])
            try db.run(
                """
                UPDATE feature_records SET namespace = ?2, name = ?2 || substr(name, length(?1) + 1),
                    owner = replace(owner, ':' || ?1 || '/', ':' || ?2 || '/')
                """, [from, into])
            // A grant that was limited to the old namespace would pause the copy's work.
            try db.run(
                """
                UPDATE feature_records SET value = json_set(value, '$.namespace', ?)
                WHERE kind = ? AND json_extract(value, '$.namespace') = ?
                """, [into, StoredGrant.records.kind, from])
        }
    }

    /// Rewrites or deletes records that were kept.
    public func change(_ items: [ChangeRecords.Item]) throws {
        try state.database.write { db in
            let meta: MetaRow = try StateMachine.meta(db)
            let applier: Applier = Applier(db: db)
            applier.begin(index: meta.appliedIndex, now: meta.logTime)
            if case .refused(let problem) = try applier.changeRecords(ChangeRecords(items)) { throw problem }
        }
    }

    /// Lets volumes arrive empty instead of lost, for a service that restores its own data once it runs.
    public func forgetData(of volumes: [ObjectKey]) throws {
        try state.database.write { db in
            for key in volumes { try Applier(db: db).forgetData(of: key) }
        }
    }

    /// Gives way to the objects that the new cluster already has.
    /// - Returns: notes about them, and about its other differences from the old cluster.
    public func yield(to live: StateView) throws -> [String] {
        if case .undelete(_, _, let namespace) = scope {
            return try state.database.write { try ImportLeftovers(db: $0, live: live, namespace: namespace).yield() }
        }
        guard scope == .everything else { return [] }
        return try state.database.write { db in
            var notes: [String] = []
            for row in try live.db.rows("SELECT DISTINCT namespace, name FROM secret_versions ORDER BY 1, 2") {
                let key: ObjectKey = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
                guard try !StateView(db: db).secrets(namespace: key.namespace, name: key.name).isEmpty else { continue }
                // A refresh or a rollback would bring the old value back.
                let applier: Applier = Applier(db: db)
                try applier.deleteRecords(ownedBy: .secret(key))
                try db.run(
                    "DELETE FROM app_files WHERE namespace = ? AND kind = 'secret' AND name = ?",
                    [key.namespace, key.name])
                notes.append(
                    "secret `\(key)` keeps its value from this cluster; restored releases use their old versions")
            }
            for (name, key) in Schema.tables(at: try StateMachine.level(live.db)) {
                guard ImportTable.byName[name]?.replaces == false, !name.hasSuffix("_versions") else { continue }
                for row in try live.db.rows("SELECT \(key) FROM \(name) ORDER BY \(key)") {
                    let values: [DatabaseValue] = row.databaseValues
                    let marks: String = values.map { _ in "?" }.joined(separator: ", ")
                    try db.run("DELETE FROM \(name) WHERE (\(key)) = (\(marks))", StatementArguments(values))
                    guard db.changesCount > 0 else { continue }
                    let text: String = values.compactMap { String.fromDatabaseValue($0) }.joined(separator: "/")
                    notes.append(
                        "\(name.replacing("_", with: " ")): `\(text)` exists in this cluster and stays as it is")
                }
            }
            let (old, new): (AddressRanges, AddressRanges) = (try StateMachine.meta(db).ranges, try live.meta().ranges)
            if old != new {
                notes.append(
                    "containers now have addresses in \(new.containers), and services in \(new.virtual): "
                        + "update rules that name \(old.containers) or \(old.virtual)")
            }
            if try StateView(db: db).settings().isEncrypted, try !live.settings().isEncrypted {
                notes.append("the old cluster encrypted the traffic between its nodes, and this cluster does not")
            }
            return notes
        }
    }

    // MARK: - Staging

    /// How many log entries `pack` needs for the versions.
    public func indexesNeeded() throws -> Int {
        try state.database.read { db in try ImportIndexes.needed(db) }
    }

    /// Ends the editing, and cuts the rows into parts.
    /// - Parameters:
    ///   - indexes: ascending indexes of entries of this attempt.
    ///   - olderKind: a kind of record that compares its version with those of objects, to find the later ones.
    ///   - reseal: encrypts a value of a table with the new cluster's key.
    public func pack(
        attempt: UInt64, indexes: [UInt64], olderKind: String,
        reseal: (_ table: String, _ sealed: String) throws -> String
    ) throws -> ImportState.Commit {
        try state.database.write { db in
            var numbering: ImportIndexes = ImportIndexes(db: db, indexes: indexes)
            if case .undelete = scope { numbering.usesLiveFiles = true }
            try numbering.renumber(attempt: attempt, olderKind: olderKind)
            try db.run("DELETE FROM import_parts")
            var (buffer, parts): (Data, Int) = (Data(), 0)
            func flush(atLeast bytes: Int) throws {
                while buffer.count >= bytes {
                    let part: Data = Data(buffer.prefix(ImportState.partBytesMax))
                    try db.run("INSERT INTO import_parts VALUES (0, ?, ?)", [parts, part])
                    (buffer, parts) = (Data(buffer.dropFirst(part.count)), parts + 1)
                }
            }
            for table in ImportTable.all {
                let rows: RowCursor = try RowCursor(db, "SELECT * FROM \(table.name)")
                while let row = try rows.next() {
                    guard let packed = try Self.pack(row, of: table, reseal) else { continue }
                    buffer.append(try JSON.encodeExact(packed))
                    buffer.append(UInt8(ascii: "\n"))
                    try flush(atLeast: ImportState.partBytesMax)
                }
            }
            try flush(atLeast: 1)
            let meta: MetaRow = try StateMachine.meta(db)
            var commit: ImportState.Commit = ImportState.Commit(attempt: attempt, parts: parts)
            switch scope {
            case .everything: commit.downAfterMilliseconds = meta.downAfterMilliseconds
            case .copy(_, _, _, let into): commit.namespace = into
            case .undelete(_, _, let namespace): (commit.namespace, commit.isUndelete) = (namespace, true)
            }
            return commit
        }
    }

    private static func pack(_ row: Row, of table: ImportTable, _ reseal: (String, String) throws -> String) throws
        -> ImportedRow?
    {
        // These settings describe the network of the new cluster's nodes.
        let ofNodes = ["overlay_port", "encryption", "encryption_step"]
        if table.name == "settings", ofNodes.contains(row.text("name")) { return nil }
        var packed: ImportedRow = ImportedRow(table: table.name, values: [:])
        for (column, value) in zip(row.columnNames, row.databaseValues) {
            switch value.storage {
            case .null: break
            case .int64(let number) where table.indexes.contains(column):
                // `ImportIndexes` stores the new indexes as negative numbers.
                if number < 0 { packed.values[column] = .integer(-number) }
            case .int64(let number): packed.values[column] = .integer(number)
            case .string(let text):
                let isSealed: Bool = table.sealed.contains(column) && !text.isEmpty
                packed.values[column] = .text(isSealed ? try reseal(table.name, text) : text)
            case .double, .blob: throw CorruptRow(table.name, column)
            }
        }
        return packed
    }

    /// A part that `pack` has cut.
    public func part(_ number: Int) throws -> Data {
        try state.database.read { db in
            guard let row = try db.row("SELECT data FROM import_parts WHERE part = ?", [number]) else {
                throw CorruptRow("import_parts", "no part \(number)")
            }
            return row["data"]
        }
    }
}

extension StateMachine {
    /// A state with the same content, which no log changes.
    /// - Parameter path: a file that does not exist yet; nil for memory.
    public func copy(to path: String?) throws -> StateMachine {
        guard let path else {
            let copy: StateMachine = try StateMachine(path: nil)
            try copy.install(serialized: try serialized())
            return copy
        }
        try writeCopy(to: path)
        return try StateMachine(path: path)
    }

    /// Adds the tables of the newest feature level. Only for a private copy of a state.
    public func raiseToNewestLevel() throws {
        try database.write { db in
            let meta: MetaRow = try StateMachine.meta(db)
            guard meta.level < .newest else { return }
            let applier: Applier = Applier(db: db)
            applier.begin(index: meta.appliedIndex, now: meta.logTime)
            try Schema.raise(applier)
        }
    }

    /// Applies a change as the next entry. Only for a private copy of a state.
    /// - Returns: its index.
    /// - Throws: the `Problem` with which the state rejects it.
    public func rehearse(_ change: Change, now: Timestamp) throws -> UInt64 {
        let meta: MetaRow = try read { try $0.meta() }
        let input: Input = Input(
            index: meta.appliedIndex + 1, term: meta.appliedTerm, command: Command(at: now, change: change))
        switch try apply([input]).results.first?.outcome {
        case .done?: return input.index
        case .refused(let problem)?: throw problem
        case nil: throw CorruptRow("meta", "the change was not applied")
        }
    }
}
