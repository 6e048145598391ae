// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
package import Model

/// All state of the hub, in one SQLite file. Memory holds no copy, so a killed hub loses nothing.
package final class HubStore: Sendable {
    package let waiters = Waiters()
    private let queue: DatabaseQueue
    private let heartbeatMilliseconds: Int64

    package init(path: String, heartbeatMilliseconds: Int64) throws(Problem) {
        self.heartbeatMilliseconds = heartbeatMilliseconds
        var configuration = Configuration()
        configuration.busyMode = .timeout(5)
        do {
            queue = try DatabaseQueue(path: path, configuration: configuration)
            try queue.writeWithoutTransaction { db in
                try Schema.migrate(db)
                try db.execute(sql: "PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON")
            }
        } catch {
            let problem = error as? Problem
            throw Problem(
                .internal, "cannot use the database \(path): \(problem?.detail ?? "\(error)")",
                hint: problem?.hint ?? "check the disk and the permissions, or restore the file from a backup")
        }
    }

    /// Tells a failed or damaged database from a broken connection.
    package static func isFailure(_ error: any Error) -> Bool { error is DatabaseError || error is DecodingError }

    /// Runs `body` in one transaction on the database's thread, and then wakes the requests that it concerns.
    /// - Parameter synced: waits for the disk. Without it, a power loss can undo the transaction but a crash cannot.
    ///   That is enough for everything that a cluster sends again: heartbeats, statuses and results.
    package func perform<Value: Sendable>(
        synced: Bool = false, _ body: @escaping @Sendable (HubTransaction) throws -> Value
    ) async throws -> Value {
        try await queue.writeWithoutTransaction { [waiters, heartbeatMilliseconds] db in
            let transaction = HubTransaction(db: db, now: .now, heartbeatMilliseconds: heartbeatMilliseconds)
            if synced { try db.execute(sql: "PRAGMA synchronous = FULL") }
            let result = Result { try transaction.commit(body) }
            if synced { try db.execute(sql: "PRAGMA synchronous = NORMAL") }
            // The write-ahead log still has the payload. If another program reads the file, later writes overwrite it.
            if transaction.hasErasedSecrets { try? db.execute(sql: "PRAGMA wal_checkpoint(TRUNCATE)") }
            if case .success = result { waiters.wake(transaction.changed) }
            return try result.get()
        }
    }
}

/// The hub's operations. They are in the extensions of this class, one file for each kind of object.
package final class HubTransaction {
    let db: Database
    let now: Timestamp
    let heartbeatMilliseconds: Int64
    var changed: Set<Waiters.Key> = []
    var hasErasedSecrets: Bool = false

    init(db: Database, now: Timestamp, heartbeatMilliseconds: Int64) {
        (self.db, self.now, self.heartbeatMilliseconds) = (db, now, heartbeatMilliseconds)
    }

    fileprivate func commit<Value>(_ body: (HubTransaction) throws -> Value) throws -> Value {
        try run("BEGIN")
        do {
            let value = try body(self)
            try run("COMMIT")
            return value
        } catch {
            if db.isInsideTransaction { try run("ROLLBACK") }
            throw error
        }
    }

    func run(_ sql: String, _ arguments: (any DatabaseValueConvertible)?...) throws {
        try db.cachedStatement(sql: sql).execute(arguments: StatementArguments(arguments))
    }

    func rows(_ sql: String, _ arguments: (any DatabaseValueConvertible)?...) throws -> [Row] {
        try Row.fetchAll(db.cachedStatement(sql: sql), arguments: StatementArguments(arguments))
    }

    func requireFewer(_ rows: [Row], than limit: Int, _ subject: String, hint: String) throws {
        guard let count: Int = rows.first?[0], count >= limit else { return }
        throw Problem(.busy, "the limit of \(limit) \(subject) is reached", hint: hint)
    }
}

extension Row {
    func time(_ column: String) -> Timestamp? { (self[column] as Int64?).map(Timestamp.init(milliseconds:)) }

    func json<Value: Decodable>(_ column: String) throws -> Value? {
        try (self[column] as Data?).map { try JSON.decodeExact(Value.self, from: $0) }
    }
}

extension Timestamp {
    package static var now: Timestamp { Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1000)) }
}

/// Hexadecimal digits from the system's secure generator.
package func randomText(bytes: Int) -> String { Hexadecimal.text((0..<bytes).map { _ in UInt8.random(in: 0...255) }) }
