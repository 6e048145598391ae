// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// A read-only session with a deadline. Only one thread may use it.
///
/// Cells are text. Booleans are `true` and `false` or `1` and `0`, binary values are hexadecimal, arrays are JSON lists
/// of text, and times are in UTC.
public protocol DatabaseConnection {
    /// The product and its version.
    var serverVersion: String { get }
    /// Runs one statement and streams its rows. After an error, the connection may be closed.
    /// - Returns: the columns.
    func stream(_ statement: String, each receive: ([String?]) throws -> Void) throws -> [Field]
    /// The statement that reads at most `limit` rows of a user's query. Only a query passes, never another statement.
    func statement(for query: String, limit: Int?) throws -> String
    func quoted(_ identifier: String) -> String
    func databases() throws -> [String]
    /// The tables and views of the current database, or of all databases in MySQL if none is chosen.
    func tables() throws -> [(schema: String, name: String, isView: Bool)]
}

extension DatabaseConnection {
    /// The rows of a statement with a small result.
    public func rows(_ statement: String) throws -> [[String?]] {
        var rows: [[String?]] = []
        _ = try stream(statement) { row in
            guard rows.count < 1_000_000 else { throw HopsError(.failed, "the database returned too many rows") }
            rows.append(row)
        }
        return rows
    }

    /// Runs a query for the schema, name and type of tables.
    public func tables(in query: String) throws -> [(schema: String, name: String, isView: Bool)] {
        try rows(query).filter { $0.count == 3 }.map {
            ($0[0] ?? "", $0[1] ?? "", $0[2]?.containsBytes("VIEW") == true)
        }
    }
}

/// Prepares a user's query for use as a subquery: without white space and semicolons at its end.
public func bareQuery(_ text: String) throws(HopsError) -> String {
    var query = text.trimmed
    while query.hasByteSuffix(";") { query = String(decoding: query.utf8.dropLast(), as: UTF8.self).trimmed }
    guard !query.isEmpty else { throw HopsError(.invalid, "the query is empty") }
    guard !query.utf8.contains(0) else { throw HopsError(.invalid, "the query contains a NUL byte") }
    return query
}
