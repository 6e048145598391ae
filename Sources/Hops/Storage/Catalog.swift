// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel

/// Versioned records and the lineage between them. Names are compared exactly, so normalize them first.
extension FeatureStore {
    /// Adds a record, its lineage and its files in one transaction.
    /// - Parameters:
    ///   - parents: the IDs of records that cannot be deleted while this one exists.
    ///   - owner: the ID of a record whose deletion also deletes this one.
    ///   - files: a scratch directory that becomes `directory(of:)`.
    /// - Returns: the record with its ID, version and time.
    @discardableResult
    public func create<T: StoredRecord>(_ record: T, parents: [Int64] = [], owner: Int64? = nil, files: String? = nil)
        throws -> T
    {
        if let files { try Files.sync(files) }
        return try catalog.write { try insert(record, parents: parents, owner: owner, files: files, in: $0) }
    }

    /// Changes a record atomically. `change` must not write to the store, or change the name or version.
    @discardableResult
    public func update<T: StoredRecord>(_ record: T, _ change: (inout T) throws -> Void) throws -> T {
        try catalog.write { db in
            var changed = try current(record, in: db)
            try change(&changed)
            try save(changed, in: db)
            return changed
        }
    }

    /// Sorted by name and version.
    public func list<T: StoredRecord>(_ type: T.Type, name: String? = nil) throws -> [T] {
        try catalog.read { db in
            try name.map { try fetch(T.self, "name = ?", [$0], in: db) } ?? fetch(T.self, "true", [], in: db)
        }
    }

    public func find<T: StoredRecord>(_ type: T.Type, id: Int64) throws -> T? {
        try catalog.read { try fetch(T.self, "id = ?", [id], in: $0).first }
    }

    /// The record as it is now.
    public func current<T: StoredRecord>(_ record: T) throws -> T { try catalog.read { try current(record, in: $0) } }

    func current<T: StoredRecord>(_ record: T, in db: Database) throws -> T {
        guard let found = try fetch(T.self, "id = ?", [record.id], in: db).first else { throw Self.deleted(record) }
        return found
    }

    /// Without a version, finds the newest one.
    public func find<T: StoredRecord>(_ type: T.Type, _ reference: Reference) throws -> T? {
        let condition =
            "name = ? AND version = coalesce(?, (SELECT max(version) FROM records WHERE kind = ? AND name = ?))"
        return try catalog.read {
            try fetch(T.self, condition, [reference.name, reference.version, T.kind, reference.name], in: $0).first
        }
    }

    /// Like `find`, but also tries the folded name, and throws an error with a suggestion.
    public func get<T: StoredRecord>(_ type: T.Type, _ reference: Reference) throws -> T {
        let name = Name.folded(reference.name)
        if let record = try find(type, reference) ?? find(type, Reference(name, version: reference.version)) {
            return record
        }
        let all = try list(type)
        let versions = all.filter { $0.name == name || $0.name == reference.name }.map { String($0.version) }
        if let version = reference.version, !versions.isEmpty {
            throw HopsError(
                .notFound, "\(T.kind) `\(reference.name)` version \(version) not found",
                hint: "its versions are: " + versions.joined(separator: ", "))
        }
        var hint = HopsError.hint(for: name, among: Set(all.map(\.name)).sorted())
        // Messages print NAME:VERSION, so users copy that form.
        if let parsed = try? Reference(parsing: name), let version = parsed.version {
            hint = "give the name and the version separately: \(parsed.name) --version \(version)"
        }
        throw HopsError(.notFound, "\(T.kind) `\(reference.name)` not found", hint: hint)
    }

    /// Like `get`, but the reference may omit the version only if the record has no other.
    public func only<T: StoredRecord>(_ type: T.Type, _ reference: Reference) throws -> T {
        let record = try get(type, reference)
        let versions = try list(type, name: record.name).map { String($0.version) }
        guard reference.version != nil || versions.count == 1 else {
            throw HopsError(
                .invalid, "\(T.kind) `\(record.name)` has several versions",
                hint: "choose one with --version: " + versions.joined(separator: ", "))
        }
        return record
    }

    /// Deletes the version that `only` finds.
    public func deleteVersion<T: StoredRecord>(_ type: T.Type, _ reference: Reference) throws -> Reference {
        let record = try only(type, reference)
        try delete([record])
        return record.reference
    }

    /// The name of a job that works on a record: `NAME_VERSION_WORK`.
    public func jobName<T: StoredRecord>(_ work: String, for type: T.Type, _ reference: Reference) throws -> String {
        let record = try get(type, reference)
        return "\(record.name)_\(record.version)_\(work)"
    }

    /// Deletes records with their files and the records that they own: all of them, or none.
    /// - Throws: a conflict if another record depends on one of them.
    public func delete<T: StoredRecord>(_ records: [T]) throws {
        do { try remove(records) } catch let error as HopsError where error.code == .diskFull {
            Files.remove(reservePath)
            try remove(records)
        }
    }

    private func remove<T: StoredRecord>(_ records: [T]) throws {
        let ids = records.map { String($0.id) }.joined(separator: ",")
        let doomed = """
            WITH RECURSIVE doomed(id) AS (SELECT id FROM records WHERE id IN (\(ids))
                UNION SELECT records.id FROM records JOIN doomed ON owner = doomed.id)
            """
        let removed = try catalog.write { db in
            let users = try summaries(
                "\(doomed) SELECT * FROM records WHERE id NOT IN doomed AND id IN (SELECT child FROM lineage WHERE parent IN doomed)",
                in: db)
            if let user = users.first, let record = records.first {
                throw HopsError(
                    .conflict, "cannot delete \(T.kind) `\(record.name)`: \(user) depends on it",
                    hint: "first delete " + users.prefix(10).map(\.description).joined(separator: ", "))
            }
            let removed = try Int64.fetchAll(db, sql: "\(doomed) SELECT id FROM doomed")
            try db.execute(sql: "DELETE FROM records WHERE id IN (\(ids))")
            return removed
        }
        for id in removed {
            for folder in RecordFolder.allCases { Files.remove("\(directory)/\(folder.rawValue)/\(id)") }
        }
        for case let group as FeatureGroup in records where group.onlineEnabled { try online.drop(group) }
    }

    /// The directory of a record's files. It exists for groups, and for records that were created with files.
    public func directory<T: StoredRecord>(of record: T) -> String { "\(directory)/\(T.folder.rawValue)/\(record.id)" }

    /// All dependencies between records.
    public func lineage() throws -> [(parent: RecordSummary, child: RecordSummary)] {
        try catalog.read { db in
            let edges = try Row.fetchAll(db, sql: "SELECT parent, child FROM lineage ORDER BY child, rowid")
            let all = try summaries("SELECT id, kind, name, version FROM records", in: db)
            let nodes = Dictionary(uniqueKeysWithValues: all.map { ($0.id, $0) })
            return edges.compactMap { edge in
                guard let parent = nodes[edge[0] as Int64], let child = nodes[edge[1] as Int64] else { return nil }
                return (parent, child)
            }
        }
    }

    func insert<T: StoredRecord>(_ given: T, parents: [Int64], owner: Int64?, files: String?, in db: Database) throws
        -> T
    {
        var record = given
        let versions = try Int.fetchAll(
            db, sql: "SELECT version FROM records WHERE kind = ? AND name = ?", arguments: [T.kind, record.name])
        if record.version == 0 { record.version = (versions.max() ?? 0) + 1 }
        try Name.checkVersion(record.version)
        guard !versions.contains(record.version) else {
            throw HopsError(
                .conflict, "\(T.kind) `\(record.name)` version \(record.version) already exists",
                hint: "choose another name or version, or delete it first")
        }
        for id in parents + [owner].compactMap({ $0 }) where try !exists(id, in: db) {
            throw HopsError(.conflict, "cannot create \(T.kind) `\(record.name)`: one of its sources was deleted")
        }
        try db.execute(
            sql: "INSERT INTO records (kind, name, version, owner, json) VALUES (?, ?, ?, ?, '')",
            arguments: [T.kind, record.name, record.version, owner])
        record.id = db.lastInsertedRowID
        record.created = .now
        try save(record, in: db)
        for parent in parents {
            try db.execute(sql: "INSERT OR IGNORE INTO lineage VALUES (?, ?)", arguments: [parent, record.id])
        }
        // A transaction that did not commit may have left files under the same ID.
        for folder in RecordFolder.allCases { Files.remove("\(directory)/\(folder.rawValue)/\(record.id)") }
        if let files {
            try Files.move(files, to: directory(of: record))
        } else if T.folder == .groups {
            try Files.ensureDirectory(directory(of: record))
            try Files.sync(directory + "/groups", recursively: false)
        }
        return record
    }

    func exists(_ id: Int64, in db: Database) throws -> Bool {
        try Int.fetchOne(db, sql: "SELECT 1 FROM records WHERE id = ?", arguments: [id]) != nil
    }

    static func deleted<T: StoredRecord>(_ record: T) -> HopsError {
        HopsError(.notFound, "\(T.kind) `\(record.name)` was deleted")
    }

    func save(_ record: some StoredRecord, in db: Database) throws {
        try markFormat(record.storeFormat, in: db)
        try db.execute(
            sql: "UPDATE records SET json = ? WHERE id = ?", arguments: [try Value(encoding: record).json, record.id])
    }

    func fetch<T: StoredRecord>(
        _ type: T.Type, _ condition: String, _ arguments: StatementArguments, in db: Database
    ) throws -> [T] {
        let statement = try db.cachedStatement(
            sql: "SELECT json FROM records WHERE kind = ? AND \(condition) ORDER BY name, version")
        return try String.fetchAll(statement, arguments: [T.kind] + arguments).map { try Value(json: $0).decode() }
    }

    private func summaries(_ sql: String, in db: Database) throws -> [RecordSummary] {
        try Row.fetchAll(db, sql: sql).map {
            RecordSummary(id: $0["id"], kind: $0["kind"], name: $0["name"], version: $0["version"])
        }
    }
}
