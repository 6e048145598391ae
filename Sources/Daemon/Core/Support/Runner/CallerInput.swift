// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
package import Store

/// Runs the SQL queries of callers, each in a child process.
///
/// `share` is `Caller.share`. A query throws a `Problem` that names the limit which it exceeds.
package struct CallerInput: Sendable {
    private struct Query: Codable {
        var sql: String
        var withSecrets: Bool
        var hidesValues: Bool
        var path: String
    }

    private let queries = Runner(of: "SQL queries", slots: 4, perShare: 1, patience: .seconds(15))
    private let sql: ChildFunction<Query>

    package init() {
        sql = ChildFunction(
            name: "query", subject: "the query", hint: "narrow the query, or select fewer or smaller columns",
            limits: RunLimits(time: .seconds(StateMachine.querySeconds), memoryBytes: 256 << 20, outputBytes: 24 << 20)
        ) { query in
            // Another user can neither open the state nor the files beside it, but can read what is already open.
            try Self.encode(
                try StateMachine.query(
                    query.sql, withSecrets: query.withSecrets, hidesValues: query.hidesValues, at: query.path,
                    whenOpen: FunctionHost.leaveRoot))
        }
    }

    /// Call it in `main`, after the other child functions. In a child process, it answers the request and exits.
    package func serveIfChild() {
        sql.serveIfCalled()
        FunctionHost.becomeAvailable()
    }

    /// - Returns: a `QueryView` in the API's JSON.
    package func query(
        _ text: String, withSecrets: Bool, hidesValues: Bool, of state: StateMachine, for share: String
    ) async throws -> [UInt8] {
        guard FunctionHost.isAvailable, let path: String = state.path else {
            return try await queries.slots.withSlot(for: share, within: queries.patience) {
                Array(try Self.encode(try await state.query(text, withSecrets: withSecrets, hidesValues: hidesValues)))
            }
        }
        let absolute: String = path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
        return try await sql.call(
            Query(sql: text, withSecrets: withSecrets, hidesValues: hidesValues, path: absolute),
            opening: [absolute, "\(absolute)-wal", "\(absolute)-shm"], on: queries, for: share)
    }

    private static func encode(_ view: QueryView) throws -> Data {
        do { return try JSON.encode(view) } catch {
            throw Problem(.badRequest, "the result contains an infinite number", hint: "cast it to text")
        }
    }
}
