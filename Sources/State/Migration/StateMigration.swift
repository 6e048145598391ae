// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Converts a state that an old release stored into one of `FeatureLevel.previous`. The log then raises it further.
///
/// `StateMachine` runs it for every file that it opens and every snapshot that it installs. Two nodes that convert their
/// states at different positions of the log get different rows, so only one node of a cluster may keep the result.
public enum StateMigration {
    /// The level of the first release.
    public static let oldestLevel: Int = 4

    /// Does nothing with a state that needs no conversion, or that is too new. Call it inside a transaction.
    static func migrate(_ db: Database) throws {
        let stored: Int = try storedLevel(db)
        guard isOld(level: stored) else { return }
        for step in ReleasedSchema.steps where step.level > stored { try db.execute(sql: step.statements) }
        try db.run("UPDATE meta SET schema_version = ?", [FeatureLevel.previous.rawValue])
        guard stored < 7 else { return }
        try FeatureRecordTable.addLabels(db)
        try LargeTables.addRowIDs(db)
        let meta: MetaRow = try StateMachine.meta(db)
        let applier: Applier = Applier(db: db)
        applier.begin(index: meta.appliedIndex, now: meta.logTime)
        try applier.identifyVolumes()
    }

    public static func isOld(level: Int) -> Bool { (oldestLevel..<FeatureLevel.previous.rawValue).contains(level) }

    static func storedLevel(_ db: Database) throws -> Int {
        try Int.fetchOne(db, sql: "SELECT schema_version FROM meta") ?? 0
    }

    /// Reads a state's file without changing it. Nil if there is none, or if it has no tables yet.
    public static func inspect(file: String) throws -> (level: Int, appliedIndex: UInt64)? {
        guard FileManager.default.fileExists(atPath: file) else { return nil }
        return try StateMachine.read(fileAt: file) { (view: StateView) -> (Int, UInt64)? in
            guard try view.db.tableExists("meta") else { return nil }
            return try view.db.row("SELECT schema_version, applied_index FROM meta").map {
                ($0.integer("schema_version"), $0.index("applied_index"))
            }
        }
    }

    /// Converts a copy of the file in memory, and leaves the file unchanged.
    public static func preview(file: String) throws -> StateMachine {
        let copy: StateMachine = try StateMachine(path: nil)
        _ = try copy.install(file: file)
        return copy
    }

    /// Converts the state of a node that copies its cluster's state next, in one transaction.
    ///
    /// The rows keep the node's DNS and routes working until then. A state at index 0 always gets a snapshot first.
    public static func migrateUntilSnapshot(file: String) throws {
        let database: DatabaseQueue = try DatabaseQueue(path: file)
        try database.write { db in
            try migrate(db)
            try db.run("UPDATE meta SET applied_index = 0, applied_term = 0")
        }
        try database.close()
    }
}

extension FeatureLevel {
    /// Old logs and snapshots name levels that the migration has already passed. Nil for a level of a later version.
    init?(logged number: Int) { self.init(rawValue: max(number, Self.previous.rawValue)) }
}
