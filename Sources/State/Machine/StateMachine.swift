// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model
public import Raft

/// The applied state: one SQLite file, changed only by committed commands, in log order.
///
/// Rows and the applied index move in one transaction, so a crash never applies a command twice or half. Everything
/// here is a function of the commands: no clock, no randomness, every SELECT that feeds a decision is ordered.
public final class StateMachine: Sendable {
    /// Nil in memory.
    /// Of its file; nil in memory.
    public let path: String?
    /// Readers may use it at any time; only `apply` writes.
    let database: any DatabaseWriter
    let meter: ChangeMeter?
    /// Runs the asynchronous reads. Its threads must be free to block. Without it, they run on GRDB's queues.
    let readThreads: (any TaskExecutor)?
    private let gate: ReadGate = ReadGate()
    private static let busySeconds: Int = 5

    /// Calls `apply` once and returns its result. It may measure the cost, which never affects the state.
    public typealias ChangeMeter = @Sendable (Change, _ apply: () throws -> Applied) throws -> Applied

    /// A write cannot be taken because the disk or the file is at its end; says which file.
    public struct Failure: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// The disk is full; the state is as it was and can be read.
    public struct NoSpace: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Opens or creates the file at `path`; nil keeps the state in memory (simulation, tests).
    ///
    /// It converts the state of an old release in place. Check a node's own file with `OldNodeState` first.
    ///
    /// - Parameter initialMembership: stands at index 0 of a cluster made new. A state that holds any entry or membership
    ///   keeps its own; a node that joins begins with none and learns it from the log.
    /// - Throws: `Failure` when the file is damaged or was written by a newer version.
    public init(
        path: String?, initialMembership: Membership = Membership(voters: []), meter: ChangeMeter? = nil,
        readThreads: (any TaskExecutor)? = nil
    ) throws {
        self.path = path
        self.meter = meter
        self.readThreads = readThreads
        var configuration = Configuration()
        configuration.prepareDatabase { db in
            // Readers keep the upper pages of a few tables; the kernel has the rest. Each of them may fill its cache.
            let kibibytes = db.configuration.readonly ? 512 : 4_096
            try db.execute(
                sql: "PRAGMA foreign_keys = ON; PRAGMA cache_size = -\(kibibytes); PRAGMA secure_delete = OFF")
        }
        configuration.maximumReaderCount = Self.readersMax
        // `releaseMemory` then empties the caches of the readers, and does not close them.
        configuration.persistentReadOnlyConnections = true
        // Even the only writer must wait: a reader takes the write lock for a moment if it starts during a commit.
        configuration.busyMode = .timeout(Double(Self.busySeconds))
        if let path {
            database = try DatabasePool(path: path, configuration: configuration)
        } else {
            database = try DatabaseQueue(configuration: configuration)
        }
        try database.write { db in
            if try db.tableExists("meta") { try StateMigration.migrate(db) } else { try Schema.create(db) }
            do { _ = try StateMachine.level(db) } catch let error as UnknownLevel {
                throw Failure(description: "the state was written with \(error); install the version that wrote it")
            }
            let meta = try StateMachine.meta(db)
            if meta.appliedIndex == 0, meta.configuration.membership.members.isEmpty {
                try StateMachine.write(ConfigurationPoint(index: 0, membership: initialMembership), db)
            }
        }
    }

    /// Reads on the calling thread: for the owner of the core, which may block.
    public func read<Value>(_ body: (StateView) throws -> Value) throws -> Value {
        // In memory there is one connection, and telling it each time that it only reads makes SQLite compile every
        // statement anew.
        if path == nil { return try database.unsafeRead { db in try body(StateView(db: db)) } }
        return try gate.pass { try database.read { db in try body(StateView(db: db)) } }
    }

    /// A state of a program that knows more than this one, or of one before the first release.
    struct UnknownLevel: Error, CustomStringConvertible {
        let number: Int
        var description: String { "schema \(number), but this version reads \(SnapshotManifest.schemas)" }
    }

    /// Asked for before most other reads: several times for each app of a list.
    static func level(_ db: Database) throws -> FeatureLevel {
        let meta = try HotStatement(db, "SELECT schema_version FROM meta")
        let number = Int(try meta.firstRow(integers: 1)?.first ?? 0)
        guard let level = FeatureLevel(rawValue: number) else { throw UnknownLevel(number: number) }
        return level
    }

    static func meta(_ db: Database) throws -> MetaRow {
        guard let row = try db.row("SELECT * FROM meta"),
            let containers = IPv4Subnet(row.text("container_range")),
            let virtual = IPv4Subnet(row.text("virtual_range")),
            let membership = Membership(decoding: Array(row["membership"] as Data)),
            let level = FeatureLevel(logged: row.integer("schema_version"))
        else { throw CorruptRow("meta", "no row, level, ranges or membership") }
        return MetaRow(
            level: level,
            clusterID: row.text("cluster_id"), previousClusterID: row.text("previous_cluster_id"),
            succeededAt: row.time("succeeded_at"),
            ranges: AddressRanges(containers: containers, virtual: virtual),
            appliedIndex: row.index("applied_index"), appliedTerm: row.index("applied_term"),
            logTime: row.time("log_time"),
            configuration: ConfigurationPoint(index: row.index("configuration_index"), membership: membership),
            eventsCompacted: row.index("events_compacted"),
            downAfterMilliseconds: Int64(row.integer("down_after_ms")))
    }

    /// Makes the applied index durable on disk, so that the log below it may be cut.
    /// - Returns: false when readers were in the way: try again later, cut nothing now.
    public func checkpoint() throws -> Bool {
        guard let pool = database as? DatabasePool else { return true }
        do {
            try pool.writeWithoutTransaction { db in
                // Waiting for a long read would delay all writes.
                try db.execute(sql: "PRAGMA busy_timeout = 0")
                let result = Result { try db.checkpoint(.truncate) }
                try db.execute(sql: "PRAGMA busy_timeout = \(Self.busySeconds * 1_000)")
                _ = try result.get()
            }
            return true
        } catch let error as DatabaseError
            where error.resultCode == .SQLITE_BUSY || error.resultCode == .SQLITE_LOCKED
        {
            return false
        }
    }

    /// Frees the cached pages and statements of each connection, as soon as that connection is free. It does not wait.
    public func releaseMemory() { (database as? DatabasePool)?.releaseMemoryEventually() }

    /// Cancels running reads and closes the file. Later reads fail.
    ///
    /// Call it before this process replaces the file. SQLite opens and deletes its side files by name, so a connection
    /// that outlives the old file can break the new one.
    public func close() throws {
        gate.close { database.interrupt() }
        try database.close()
    }

    // MARK: - Membership

    static func write(_ point: ConfigurationPoint, _ db: Database) throws {
        try db.run(
            "UPDATE meta SET configuration_index = ?, membership = ? WHERE id = 1",
            [Int64(bitPattern: point.index), Data(point.membership.encoded())])
    }
}

extension Database {
    /// A statement compiled once per connection.
    func run(_ sql: String, _ arguments: StatementArguments = []) throws {
        try cachedStatement(sql: sql).execute(arguments: arguments)
    }
    func rows(_ sql: String, _ arguments: StatementArguments = []) throws -> [Row] {
        let cursor: RowCursor = try RowCursor(self, sql, arguments)
        var rows: [Row] = []
        while let row = try cursor.next() { rows.append(row) }
        return rows
    }
    func row(_ sql: String, _ arguments: StatementArguments = []) throws -> Row? {
        try RowCursor(self, sql, arguments).next()
    }
}

/// SQL: the text column equals the first argument, or that argument is null. It is a range, because SQLite uses no index
/// for `column = coalesce(?, column)`. A blob sorts after all text.
func equalsUnlessNull(_ column: String) -> String { "\(column) BETWEEN coalesce(?1, '') AND coalesce(?1, x'')" }
