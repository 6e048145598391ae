// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model
internal import Raft

/// The tables of the applied state. docs/reference/state.md shows the next paragraph, and the comment above each table.
///
/// Times are milliseconds since 1970 UTC, booleans 1 and 0, and lists and specs mostly JSON. `app`, `service` and
/// `volume` are names, while `node`, `task` and `job` are IDs. `version` is the log index of the last change, and
/// `sequence` the order of creation. `sealed` columns are encrypted with the cluster key. Filter by `reason_code`,
/// because texts change. The newest tables and columns are missing until every node is upgraded.
///
/// All tables are STRICT.
/// Only a table with small rows may be WITHOUT ROWID, because SQLite reads a whole row of such a table to compare its key.
/// `ReleasedSchema` has the released tables, which never change. A new fact gets a table or a column here.
enum Schema {
    private static let newColumns: String = SensitiveConfigs.column + WebTables.keptAccessColumn + StoredActions.columns

    private static let newTables: [(statements: String, tables: [(name: String, key: String)])] = [
        (HostPathHome.statements, HostPathHome.tables), (KeptFiles.statements, KeptFiles.tables),
    ]

    /// The tables that the digest covers, in its order.
    static func tables(at level: FeatureLevel) -> [(name: String, key: String)] {
        ReleasedSchema.steps.flatMap(\.tables) + (level == .newest ? newTables.flatMap(\.tables) : [])
    }

    /// A new state has the previous level, until `initializeCluster` or a snapshot gives it that of its cluster.
    static func create(_ db: Database) throws {
        try db.execute(sql: ReleasedSchema.steps[0].statements)
        try db.execute(
            sql: "INSERT INTO meta VALUES (1, ?, '', '', 0, ?, ?, 0, 0, 0, 0, ?, 0, ?)",
            arguments: [
                StateMigration.oldestLevel, AddressRanges.standard.containers.description,
                AddressRanges.standard.virtual.description, Data(Membership(voters: []).encoded()),
                MetaRow.downAfterStandard,
            ])
        try StateMigration.migrate(db)
    }

    /// Leads a state from the previous level to the newest.
    static func raise(_ applier: Applier) throws {
        try applier.db.execute(sql: newColumns + newTables.map(\.statements).joined())
        try applier.db.run("UPDATE meta SET schema_version = ? WHERE id = 1", [FeatureLevel.newest.rawValue])
        try Level9Migration.run(applier)
    }
}
