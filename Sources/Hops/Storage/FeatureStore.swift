// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel
internal import Synchronization

/// The parts of a store that other modules supply.
public struct StoreExtensions: Sendable {
    /// Replaces the SQLite online store, unless it returns nil.
    public var online: @Sendable (_ directory: String, _ project: String) throws -> (any OnlineStore)? = { _, _ in nil }
    /// Returns a query for the rows of an external group: its features, in order and with their types.
    public var externalRows: (@Sendable (FeatureGroup, _ limit: Int?, StoreContext) throws -> String)?
    /// Updates the online rows that feature views compute from a group, after the group's own.
    public var syncWindows: (@Sendable (FeatureGroup, _ fromStart: Bool, StoreContext) throws -> Void)?
    /// Whether the store runs in its user's own process. Only then may a request name files of this machine.
    public var isLocal = false
    /// Whether users' Python functions run in a sandbox, unless the store is local.
    public var confinesPython = true
    /// The server's data and key files. The sandbox does not start if it would expose one of them.
    public var privatePaths: [String] = []

    public init() {}
}

/// One project of a store directory. Threads and processes can use it concurrently.
public final class FeatureStore: Sendable {
    /// Format 2 adds kinds of commits and fields of records, but no tables. A store of format 1 stays one until a
    /// transaction writes either; see `markFormat`.
    /// Format 3 adds widened types, changed TTLs and more window functions. Only a store that has one gets it.
    public static let formatVersion = 3
    static let usualFormatVersion: Int = 2
    public static let defaultProject = "default"

    public let directory: String
    public let project: String
    public let online: any OnlineStore
    let catalog: SQLiteFile
    let extensions: StoreExtensions
    /// The users' own files, which a local client passes without a copy.
    let lentFiles = Mutex<[String: String]>([:])
    let cache = Mutex<(version: Int64, items: [String: any Sendable])>((0, [:]))

    private static let schema = """
        CREATE TABLE records (
            id INTEGER PRIMARY KEY AUTOINCREMENT, kind TEXT NOT NULL, name TEXT NOT NULL, version INTEGER NOT NULL,
            owner INTEGER REFERENCES records ON DELETE CASCADE, json TEXT NOT NULL, UNIQUE (kind, name, version));
        CREATE INDEX records_by_owner ON records (owner);
        CREATE TABLE lineage (
            parent INTEGER NOT NULL REFERENCES records ON DELETE CASCADE,
            child INTEGER NOT NULL REFERENCES records ON DELETE CASCADE, PRIMARY KEY (parent, child));
        CREATE TABLE commits (
            id INTEGER PRIMARY KEY AUTOINCREMENT, group_id INTEGER NOT NULL REFERENCES records ON DELETE CASCADE,
            row_count INTEGER NOT NULL, bytes INTEGER NOT NULL, time INTEGER NOT NULL, replaces INTEGER NOT NULL,
            has_snapshot INTEGER NOT NULL DEFAULT 0, total_rows INTEGER);
        CREATE INDEX commits_by_group ON commits (group_id, id);
        CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, scratch TEXT NOT NULL, json TEXT NOT NULL);
        CREATE INDEX jobs_by_name ON jobs (name, id)
        """

    /// Opens a project, and creates it if it is new. Projects other than the default one are in `projects/NAME`.
    public init(root: String, project: String? = nil, extensions: StoreExtensions = StoreExtensions()) throws {
        let project = try Self.projectName(project)
        let path = project == Self.defaultProject ? root : "\(root)/projects/\(project)"
        try Files.ensureDirectory(path)
        let directory = try Files.resolve(path)
        let opening = try Files.lock(directory)
        defer { withExtendedLifetime(opening) {} }
        func requireNoData() throws {
            guard RecordFolder.allCases.contains(where: { !Files.list("\(directory)/\($0.rawValue)").isEmpty }) else {
                return
            }
            throw HopsError(
                .failed, "`\(directory)` has data files, but its catalog.sqlite is missing or empty",
                hint: "restore catalog.sqlite from a backup, or choose another directory for the store")
        }
        if Files.size(directory + "/catalog.sqlite") == 0 { try requireNoData() }
        catalog = try SQLiteFile(directory + "/catalog.sqlite")
        let version = try catalog.version()
        try Self.requireKnownFormat(version, of: directory)
        if version == 0 {
            try requireNoData()
            // The online store of an earlier catalog would serve its rows for new groups with the same IDs.
            for suffix in ["", "-wal", "-shm"] { Files.remove(directory + "/online.sqlite" + suffix) }
            try catalog.create(schema: Self.schema, version: Self.usualFormatVersion)
        }
        for folder in RecordFolder.allCases.map(\.rawValue) + ["scratch", "transfers"] {
            try Files.ensureDirectory("\(directory)/\(folder)")
        }
        online = try extensions.online(directory, project) ?? SQLiteOnlineStore(directory + "/online.sqlite")
        (self.directory, self.project, self.extensions) = (directory, project, extensions)
    }

    public var isLocal: Bool { extensions.isLocal }
    public var confinesPython: Bool { extensions.confinesPython && !isLocal }
    public var privatePaths: [String] { extensions.privatePaths + [directory] }

    /// Validates the name of a project. Unlike other names it may contain hyphens, as a namespace may.
    public static func projectName(_ text: String?) throws -> String {
        let name = Name.folded(text ?? defaultProject)
        guard (1...63).contains(name.utf8.count),
            name.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz0123456789_-".utf8.contains)
        else {
            throw HopsError(
                .invalid, "invalid project name `\(text ?? "")`", hint: "use up to 63 letters, digits, `_` and `-`")
        }
        return name
    }

    /// Reserves a reference. Write the file to `path`; it is removed after its use, or after a day.
    public func newTransfer(name: String) -> (file: FileReference, path: String) {
        let id = Files.randomName()
        return (FileReference(id: id, name: name), "\(directory)/transfers/\(id)")
    }

    /// The path of an upload or a result.
    public func transferPath(_ file: FileReference) throws -> String {
        let path = "\(directory)/transfers/\(file.id)"
        guard Files.isRandomName(file.id), Files.exists(path) else {
            throw HopsError(.notFound, "the file `\(file.name)` was already used or has expired")
        }
        return path
    }

    /// Removes the files that killed processes left behind, and snapshots that newer ones have replaced.
    public func sweep() throws {
        for name in Files.list(directory + "/scratch") where Files.isRandomName(name) {
            let path = "\(directory)/scratch/\(name)"
            if let lock = try? Files.lock(path, waits: false) { withExtendedLifetime(lock) { Files.remove(path) } }
        }
        removeTransfers(olderThan: 86400)
        // Files enter these folders only inside a write transaction, so here a file without a row is an orphan.
        try catalog.write { db in
            let ids = try Int64.fetchSet(db, sql: "SELECT id FROM records")
            for folder in RecordFolder.allCases.map({ "\(directory)/\($0.rawValue)" }) {
                for id in Files.list(folder).compactMap({ Int64($0) }) where !ids.contains(id) {
                    Files.remove("\(folder)/\(id)")
                }
            }
            // Readers share this lock from the moment they list files. Without readers, no old snapshot is in use.
            let noReaders = try Files.lock(directory + "/groups", waits: false)
            defer { withExtendedLifetime(noReaders) {} }
            for group in Files.list(directory + "/groups").compactMap({ Int64($0) }) {
                let rows = try Row.fetchAll(
                    db, sql: "SELECT id, has_snapshot, replaces FROM commits WHERE group_id = ?", arguments: [group])
                let commits = Set(rows.map { $0[0] as Int64 })
                let snapshots = Set(rows.filter { $0[1] as Bool }.map { $0[0] as Int64 })
                let erasures = Set(rows.filter { Commit.Kind(code: $0[2]) == .erase }.map { $0[0] as Int64 })
                for name in Files.list("\(directory)/groups/\(group)") {
                    guard let id = Int64(name.prefix { $0 != "." }) else { continue }
                    let path = "\(directory)/groups/\(group)/\(name)"
                    if path == commitPath(group, id), !commits.contains(id) { Files.remove(path) }
                    if path == erasurePath(group, id), !erasures.contains(id) { Files.remove(path) }
                    if path == snapshotPath(group, id), !snapshots.contains(id), noReaders != nil { Files.remove(path) }
                }
            }
        }
        if !Files.exists(reservePath) {
            // Zeros would take no space on a file system that compresses.
            let noise = (0..<(1 << 15)).map { (index: UInt64) in index.hashValue }
            try Files.write(reservePath) { try $0.write(noise.withUnsafeBytes(Array.init)) }
        }
    }

    func removeTransfers(olderThan seconds: Int) {
        // The store may be in a directory that already had such a folder, so only files with our names are removed.
        for name in Files.list(directory + "/transfers") where Files.isRandomName(String(name.trimmingPrefix(".hops-")))
        {
            let path = "\(directory)/transfers/\(name)"
            if Files.age(path) > seconds { Files.remove(path) }
        }
    }

    static func requireKnownFormat(_ version: Int, of directory: String) throws {
        guard version > formatVersion else { return }
        throw HopsError(
            .conflict, "the store `\(directory)` has format \(version), but this hops reads format \(formatVersion)",
            hint: "install a newer version of hops")
    }

    /// Makes older versions of hops refuse the store, as part of the caller's transaction.
    func markFormat(_ version: Int = usualFormatVersion, in db: Database) throws {
        guard try Int.fetchOne(db, sql: "PRAGMA user_version") ?? 0 < version else { return }
        try db.execute(sql: "PRAGMA user_version = \(version)")
    }

    /// A delete must write to the catalog before it frees any space. On a full disk it takes the space of this file.
    var reservePath: String { directory + "/reserve" }

    func commitPath(_ group: Int64, _ commit: Int64) -> String { "\(directory)/groups/\(group)/\(commit).parquet" }
    /// A directory that exists while the erasure is unfinished.
    func erasurePath(_ group: Int64, _ commit: Int64) -> String { "\(directory)/groups/\(group)/\(commit).erasure" }
    func snapshotPath(_ group: Int64, _ commit: Int64) -> String {
        "\(directory)/groups/\(group)/\(commit).snapshot.parquet"
    }
}
