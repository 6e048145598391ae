// SPDX-License-Identifier: Apache-2.0
internal import GRDB

/// One row of a query's result. It hides GRDB's `Row` in this module.
///
/// GRDB builds a dictionary of the column names for each query and lowercases the names for each value that is read. That
/// takes longer than SQLite needs for a query by key. Here, names must match exactly.
struct Row: Hashable {
    let columnNames: [String]
    let databaseValues: [DatabaseValue]

    var count: Int { databaseValues.count }

    func hasColumn(_ name: String) -> Bool { columnNames.contains(name) }

    /// The value must fit the type. All tables are STRICT, so a mismatch is a mistake in the query.
    subscript<Value: DatabaseValueConvertible>(index: Int) -> Value {
        guard let value = Value.fromDatabaseValue(databaseValues[index]) else {
            preconditionFailure("column \(columnNames[index]) of \(columnNames) is no \(Value.self)")
        }
        return value
    }

    /// An optional is nil if the query has no such column, as at a lower feature level.
    subscript<Value: DatabaseValueConvertible>(name: String) -> Value {
        if let index = columnNames.firstIndex(of: name) { return self[index] }
        guard let value = Value.fromMissingColumn() else { preconditionFailure("no column \(name) in \(columnNames)") }
        return value
    }
}

/// The rows of a query, one at a time. GRDB steps the statement, so errors and cancellation are as in its own queries.
struct RowCursor {
    private let statement: Statement
    private let firstColumn: DatabaseValueCursor<DatabaseValue>

    /// The statement is compiled once per connection, and is busy until the cursor is released.
    init(_ db: Database, _ sql: String, _ arguments: StatementArguments = []) throws {
        statement = try db.cachedStatement(sql: sql)
        firstColumn = try DatabaseValue.fetchCursor(statement, arguments: arguments)
    }

    func next() throws -> Row? {
        // Releasing GRDB's cursor resets the statement.
        defer { withExtendedLifetime(firstColumn) {} }
        guard let first = try firstColumn.next() else { return nil }
        let names: [String] = statement.columnNames, handle: SQLiteStatement = statement.sqliteStatement
        let values: [DatabaseValue] = names.indices.map {
            $0 == 0 ? first : DatabaseValue(sqliteStatement: handle, index: CInt($0))
        }
        return Row(columnNames: names, databaseValues: values)
    }
}
