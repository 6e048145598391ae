// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import GRDBSQLite
internal import HopsModel

/// A SQLite database in WAL mode that several threads and processes share. Reads never wait for a write.
///
/// It does not use `DatabasePool`, which writes when it opens a file and therefore fails on a full disk.
final class SQLiteFile: Sendable {
    let path: String
    private let reader: DatabaseQueue
    private let writer: DatabaseQueue

    init(_ path: String) throws {
        var configuration = Configuration()
        configuration.busyMode = .timeout(600)
        // Readers need the `-shm` file, and could not create it on a full disk. So it stays, and the log is emptied.
        configuration.prepareDatabase { db in
            var persists: Int32 = 1
            sqlite3_file_control(db.sqliteConnection, nil, SQLITE_FCNTL_PERSIST_WAL, &persists)
            try db.execute(sql: "PRAGMA journal_size_limit = \(16 << 20)")
        }
        self.path = path
        reader = try Self.translatingErrors(path) { try DatabaseQueue(path: path, configuration: configuration) }
        configuration.prepareDatabase { try $0.execute(sql: "PRAGMA synchronous = FULL; PRAGMA cache_size = -32000") }
        writer = try Self.translatingErrors(path) { try DatabaseQueue(path: path, configuration: configuration) }
    }

    /// The version of the schema; zero in a new file.
    func version() throws -> Int { try read { try Int.fetchOne($0.cachedStatement(sql: "PRAGMA user_version")) ?? 0 } }

    /// The caller must keep other processes from creating the file at the same time.
    func create(schema: String, version: Int) throws {
        try Self.translatingErrors(path) { try writer.inDatabase { try $0.execute(sql: "PRAGMA journal_mode = WAL") } }
        try write { try $0.execute(sql: "\(schema); PRAGMA user_version = \(version)") }
    }

    /// Each statement sees the latest committed state.
    func read<T>(_ body: (Database) throws -> T) throws -> T {
        try Self.translatingErrors(path) { try reader.inDatabase(body) }
    }

    /// One transaction that excludes all other writers from its start.
    func write<T>(_ body: (Database) throws -> T) throws -> T {
        try Self.translatingErrors(path) { try writer.write(body) }
    }

    /// Rebuilds the file and empties its log, so that neither has the bytes of deleted rows.
    func purge() throws {
        try Self.translatingErrors(path) {
            try writer.inDatabase { db in
                try db.execute(sql: "VACUUM")
                try db.checkpoint(.truncate)
            }
        }
    }

    private static func translatingErrors<T>(_ path: String, _ body: () throws -> T) throws -> T {
        do { return try body() } catch let error as DatabaseError {
            let message = "cannot use `\(path)`: \(error.message ?? "SQLite error \(error.resultCode.rawValue)")"
            switch error.resultCode {
            case .SQLITE_FULL: throw HopsError(.diskFull, message, hint: "free some disk space and try again")
            case .SQLITE_IOERR: throw HopsError(.failed, message, hint: "check whether the disk is full")
            case .SQLITE_BUSY: throw HopsError(.timedOut, message, hint: "another process is writing; try again")
            case .SQLITE_CORRUPT, .SQLITE_NOTADB:
                throw HopsError(.failed, message, hint: "restore the store from a backup")
            default: throw HopsError(.failed, message)
            }
        }
    }
}
